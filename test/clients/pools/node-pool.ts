import { createRequire } from 'node:module';
import { setTimeout as delay } from 'node:timers/promises';

// mysql2 and mariadb: node-pool.ts DIRECTORY MODULE PORT PASSWORD NAME
// application.ts describes the output.

const [directory = '', module = '', port, password, name] = process.argv.slice(2);
const { createPool } = createRequire(directory)(module);
const pool = createPool({ host: '127.0.0.1', port, user: 'app', password, database: 'pools' });
let isStopped = false;
process.stdin.resume().on('end', () => {
  isStopped = true;
});

await Promise.all([0, 1, 2].map(work));
await pool.end();

async function work(thread: number): Promise<void> {
  for (let number = 0; !isStopped; number += 1) {
    const id = `${name}-${thread}-${number}`;
    process.stdout.write(`${await request(id)}\n`);
    await delay(50);
  }
}

async function request(id: string): Promise<string> {
  let step = 'before-commit';
  try {
    const connection = await pool.getConnection();
    try {
      await connection.execute('SELECT id FROM t WHERE id = ?', [id]);
      await connection.beginTransaction();
      await connection.execute('INSERT INTO t VALUES (?)', [id]);
      step = 'in-commit';
      await connection.commit();
    } finally {
      await connection.release();
    }
    return `ok ${id}`;
  } catch (thrown) {
    return `${step} ${id} ${String(thrown).replaceAll('\n', ' ')}`;
  }
}
