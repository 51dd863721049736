import { messageOf } from '../../../base/errors.ts';
import { createConnection } from '../../../mysql-bridge/server/connection/driver.ts';
import type { Answer, Site } from '../checks.ts';
import type { Client } from '../clients.ts';
import type { Answers } from '../matrix.ts';
import { ClientSession, type Login } from '../session.ts';

/**
 * The life of the table `item (sku, shop)`, one migration for each stage:
 *
 * - create: without a key, or with the key `sku` where the framework demands one
 * - add: a new column `id INT AUTO_INCREMENT` becomes the key
 * - widen: `id` becomes a BIGINT
 * - replace: `id` is dropped, and `sku` becomes the key
 * - extend: the key becomes `(sku, shop)`
 * - drop: the table has no primary key any more
 */
export const stages = ['create', 'add', 'widen', 'replace', 'extend', 'drop'] as const;

export type Stage = (typeof stages)[number];

const account = { user: 'migrator', password: 'migrator', database: 'migrated' };
const rowsPerStage = 3;

/** Runs one framework's migrations on one site, and stops at the first failure. */
export async function askFramework({ command }: Client, site: Site): Promise<Answers> {
  const { user, password, database } = account;
  await site.administer([
    `DROP DATABASE IF EXISTS ${database}`,
    `CREATE DATABASE ${database}`,
    `CREATE USER IF NOT EXISTS ${user} IDENTIFIED BY '${password}'`,
    `GRANT ALL ON ${database}.* TO ${user}`,
  ]);
  const { follower, readOnly } = await site.ports();
  const login = { ...account, port: follower };
  await using session = new ClientSession(command, login);
  const answers: Record<string, readonly Answer[]> = {};
  let previous = '';
  for (const [done, stage] of stages.entries()) {
    const failure = await session.ask(stage);
    if (failure !== '') {
      const text = `${failure}\n${await session.finish()}`.trim();
      return { ...answers, [stage]: [{ statement: 'the migration', text, isRight: false }] };
    }
    const inserted = await read(login, insertAfter(done));
    const schema = await read(login, 'SHOW CREATE TABLE item');
    await site.administer([]);
    const rows = await read(login, 'SELECT * FROM item ORDER BY shop');
    const copy = await read({ ...login, port: readOnly }, 'SELECT * FROM item ORDER BY shop');
    const definition = schema.text.replace(/ AUTO_INCREMENT=\d+/, '');
    answers[stage] = [
      { statement: 'the migration', text: '', isRight: true },
      inserted,
      { ...schema, isRight: schema.isRight && definition !== previous },
      { ...rows, isRight: rows.text.split('\n').length === (done + 1) * rowsPerStage },
      { ...copy, statement: 'the rows on a replica', isRight: copy.text === rows.text },
    ];
    previous = definition;
  }
  await session.finish();
  return answers;
}

/**
 * Values grow from row to row. A cluster numbers the rows of a table without a key in the order of
 * their values, and a plain server in the order of insertion: here both are the same.
 */
function insertAfter(stagesDone: number): string {
  const numbers = Array.from({ length: rowsPerStage }, (_, at) => 10 * (stagesDone + 1) + at);
  return `INSERT INTO item (sku, shop) VALUES ${numbers.map((n) => `('sku${n}', ${n})`).join(', ')}`;
}

async function read(login: Login, statement: string): Promise<Answer> {
  const connection = await createConnection({ host: '127.0.0.1', ...login });
  try {
    const [result] = await connection.query(statement);
    const text = Array.isArray(result)
      ? result.map((row) => Object.values(row).join('\t')).join('\n')
      : `insert id ${result.insertId}`;
    return { statement, text, isRight: true };
  } catch (thrown) {
    return { statement, text: messageOf(thrown), isRight: false };
  } finally {
    await connection.end();
  }
}
