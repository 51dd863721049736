"""Alembic: alembic-migrations.py HOST PORT USER PASSWORD DATABASE"""
import sys

import sqlalchemy as sa
from alembic.migration import MigrationContext
from alembic.operations import Operations

host, port, user, password, database = sys.argv[1:]
engine = sa.create_engine(f'mysql+mysqldb://{user}:{password}@{host}:{port}/{database}')


def create(op):
    op.create_table('item', sa.Column('sku', sa.String(20), nullable=False), sa.Column('shop', sa.Integer, nullable=False))


def add(op):
    # Alembic cannot add a column together with its key. MySQL numbers the rows that hold NULL.
    op.add_column('item', sa.Column('id', sa.Integer))
    op.create_index('by_id', 'item', ['id'])
    op.alter_column('item', 'id', existing_type=sa.Integer, nullable=False, autoincrement=True)
    op.create_primary_key(None, 'item', ['id'])
    op.drop_index('by_id', 'item')


def widen(op):
    op.alter_column('item', 'id', type_=sa.BigInteger, existing_nullable=False, autoincrement=True)


def replace(op):
    op.drop_column('item', 'id')
    op.create_primary_key(None, 'item', ['sku'])


def extend(op):
    drop(op)
    op.create_primary_key(None, 'item', ['sku', 'shop'])


def drop(op):
    op.drop_constraint('PRIMARY', 'item', type_='primary')


migrations = {migration.__name__: migration for migration in (create, add, widen, replace, extend, drop)}
for line in sys.stdin:
    try:
        with engine.begin() as connection:
            migrations[line.strip()](Operations(MigrationContext.configure(connection)))
    except Exception as error:
        print('error', *getattr(error, 'orig', error).args)
    print('end', flush=True)
