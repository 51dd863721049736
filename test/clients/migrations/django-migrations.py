"""Django: django-migrations.py HOST PORT USER PASSWORD DATABASE"""
import sys

import django
from django.conf import settings
from django.db import connection, migrations, models
from django.db.migrations.executor import MigrationExecutor
from django.db.migrations.state import ProjectState

login = dict(zip(('HOST', 'PORT', 'USER', 'PASSWORD', 'NAME'), sys.argv[1:]))
settings.configure(DATABASES={'default': {'ENGINE': 'django.db.backends.mysql', **login}})
django.setup()


def sku(is_key):
    return models.CharField(max_length=20, primary_key=is_key)


operations = {
    'create': [
        migrations.CreateModel('Item', [('sku', sku(True)), ('shop', models.IntegerField())], {'db_table': 'item'}),
    ],
    'add': [
        migrations.AlterField('Item', 'sku', sku(False)),
        migrations.AddField('Item', 'id', models.AutoField(primary_key=True)),
    ],
    'widen': [migrations.AlterField('Item', 'id', models.BigAutoField(primary_key=True))],
    'replace': [migrations.RemoveField('Item', 'id'), migrations.AlterField('Item', 'sku', sku(True))],
    # Before Django 5.2, a unique constraint is the only key over two columns.
    'extend': [migrations.AlterUniqueTogether('Item', {('sku', 'shop')})],
    'drop': [migrations.AlterField('Item', 'sku', sku(False))],
}

state = ProjectState()
for line in sys.stdin:
    migration = migrations.Migration(line.strip(), 'shop')
    migration.operations = operations[migration.name]
    try:
        state = MigrationExecutor(connection).apply_migration(state, migration)
    except Exception as error:
        print('error', *error.args)
    print('end', flush=True)
