import { createRequire } from 'node:module';
import { setTimeout as delay } from 'node:timers/promises';

// mysql2 and mariadb: node-pool.ts FOLDER MODULE PORT PASSWORD NAME. See run.ts for the output.

const [folder = '', module = '', port, password, name] = process.argv.slice(2);
const { createPool } = createRequire(folder)(module);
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
    const line = await request(id).then(
      () => `ok ${id}`,
      (thrown) => `error ${id} ${String(thrown).replaceAll('\n', ' ')}`,
    );
    process.stdout.write(`${line}\n`);
    await delay(50);
  }
}

async function request(id: string): Promise<void> {
  const connection = await pool.getConnection();
  try {
    await connection.execute('SELECT id FROM t WHERE id = ?', [id]);
    await connection.beginTransaction();
    await connection.execute('INSERT INTO t VALUES (?)', [id]);
    await connection.commit();
  } finally {
    await connection.release();
  }
}
