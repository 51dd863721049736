import type { Connection } from 'mysql2/promise';

/** Lets the log grow by so many MiB, and the tables by one at most. */
export async function fillLog(app: Connection, mebibytes: number): Promise<void> {
  await app.query('CREATE DATABASE IF NOT EXISTS filler');
  await app.query('CREATE TABLE IF NOT EXISTS filler.t (id INT PRIMARY KEY, body LONGBLOB)');
  await app.query("INSERT IGNORE INTO filler.t VALUES (1, '')");
  // The log has the row before and after.
  for (let done = 0; done < mebibytes; done += 1)
    await app.query('UPDATE filler.t SET body = REPEAT(RANDOM_BYTES(1024), 512)');
}
