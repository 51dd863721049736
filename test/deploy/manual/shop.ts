import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { eventually } from '../../support/eventually.ts';
import { boxPaths, run } from '../box.ts';

// A small database with the features that recipes tend to forget.

type Server = 'cluster' | 'replica';

export const workDirectory = '/var/lib';

/** Writes the option file with which the clients reach this server. */
export function useServer(server: Server, login: Readonly<Record<string, string>>): void {
  const lines = Object.entries(login).map(([name, value]) => `${name}="${value}"\n`);
  writeFileSync(`${workDirectory}/${server}.cnf`, `[client]\n${lines.join('')}`, { mode: 0o600 });
}

export function sql(server: Server, statements: string, ...options: string[]): Promise<string> {
  const login = `--defaults-file=${workDirectory}/${server}.cnf`;
  return run([`${boxPaths.mysql}/bin/mysql`, login, '-Nr', ...options], statements);
}

export async function createShop(): Promise<void> {
  await sql(
    'cluster',
    `CREATE DATABASE shop; USE shop;
     CREATE TABLE runs (id SERIAL PRIMARY KEY, event TEXT, account TEXT);
     CREATE TABLE filler (id INT PRIMARY KEY, body LONGBLOB);
     CREATE TABLE keyless (note TEXT);
     CREATE ROLE writer; GRANT SELECT, INSERT ON runs TO writer; GRANT EVENT ON shop.* TO writer;
     CREATE USER clerk IDENTIFIED BY 'secret' DEFAULT ROLE writer;
     GRANT EVENT, INSERT ON shop.* TO clerk;
     CREATE DEFINER = clerk EVENT active ON SCHEDULE EVERY 1 SECOND
       DO INSERT runs VALUES (NULL, 'active', CURRENT_USER());
     CREATE EVENT paused ON SCHEDULE EVERY 1 SECOND DISABLE
       DO INSERT runs VALUES (NULL, 'paused', CURRENT_USER());
     SET GLOBAL long_query_time = 7`,
  );
}

/** The enabled event must run again as its definer, and the disabled one must never have run. */
export async function untilEventsRun(server: Server): Promise<void> {
  const count = (): Promise<string> => sql(server, 'SELECT COUNT(*) FROM shop.runs');
  const before = await eventually(count, `the ${server} answers`);
  await eventually(async () => (await count()) !== before || null, 'the event has run again');
  assert.equal(
    await sql(server, 'SELECT DISTINCT event, account FROM shop.runs'),
    'active\tclerk@%',
  );
}
