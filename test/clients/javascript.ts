import { createRequire } from 'node:module';
import { createInterface } from 'node:readline';

// mysql2 and mariadb: javascript.ts DIRECTORY MODULE OPTIONS HOST PORT USER PASSWORD DATABASE

const [directory = '', module = '', options = '{}', ...login] = process.argv.slice(2);
const [host, port, user, password, database] = login;
const { createPool } = createRequire(directory)(module);
const pool = createPool({ host, port, user, password, database, ...JSON.parse(options) });
const parameters = [
  null,
  '12345678901234.5678',
  new Date(2028, 1, 29, 13, 14, 15),
  '🐬',
  Buffer.of(0, 255),
];

let session = null;
for await (const statement of createInterface({ input: process.stdin })) {
  try {
    if (statement === '') {
      session?.release();
      session = null;
    } else {
      session ??= await pool.getConnection();
      const isPrepared = statement.includes('?');
      const answer = await (isPrepared
        ? session.execute(statement, parameters)
        : session.query(statement));
      const rows = module.startsWith('mysql2') ? answer[0] : answer;
      if (Array.isArray(rows)) for (const row of rows) print(textOf(row));
    }
  } catch (thrown) {
    const { errno, sqlState, message } = thrown as Record<string, unknown>;
    print(`error ${errno} ${sqlState} ${message}`);
  }
  print('end');
}
await pool.end();

function textOf(row: object): string {
  return Object.values(row)
    .map((cell) => (Buffer.isBuffer(cell) ? cell.toString('hex') : String(cell)))
    .join('\t');
}

function print(line: string): void {
  process.stdout.write(`${line}\n`);
}
