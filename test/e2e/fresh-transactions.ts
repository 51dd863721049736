import type { Connection, RowDataPacket } from 'mysql2/promise';
import type { HistoryValue, Operation } from '../../cli/check-history/history.ts';

// Every way in which a session begins a transaction, and a history of reads that begin so.

export const freshSchema = `CREATE TABLE shop.fresh (id INT PRIMARY KEY);
  CREATE PROCEDURE shop.again() BEGIN COMMIT; START TRANSACTION; END;
  CREATE PROCEDURE shop.read_again() BEGIN COMMIT; SELECT id FROM fresh; END;
  CREATE PROCEDURE shop.fail_again() BEGIN START TRANSACTION; SIGNAL SQLSTATE '45000'; END`;

const read = 'SELECT id FROM fresh';
const manual = 'SET autocommit = 0';

export interface Beginning {
  /** Runs once, before all rounds. */
  readonly setUp?: string;
  /** The commands of one round. The last one reads. `!` must fail, and `?` is prepared. */
  readonly commands: readonly string[];
}

export const beginnings: readonly Beginning[] = [
  { commands: [read] },
  { commands: ['BEGIN', read] },
  { commands: ['BEGIN', `?${read}`] },
  { commands: ['COMMIT', 'BEGIN', read] },
  { commands: ['/*!50000 BEGIN */', read] },
  { commands: ['START TRANSACTION READ ONLY', read] },
  { commands: ['START TRANSACTION WITH CONSISTENT SNAPSHOT', read] },
  { commands: ['COMMIT; BEGIN', read] },
  { commands: ['SELECT 1; BEGIN', read] },
  { commands: [`BEGIN; ${read}`] },
  { commands: ['!BEGIN; SELECT nothing', read] },
  { commands: ['COMMIT AND CHAIN', read] },
  { commands: ['ROLLBACK AND CHAIN', read] },
  { commands: ['?COMMIT AND CHAIN', read] },
  { commands: ['CALL again()', read] },
  { commands: ['!CALL fail_again()', read] },
  { commands: ['!SET @binraft_stale_ms = NULL, nothing = 1', read] },
  { commands: ['!SELECT nothing; SET @binraft_stale_ms = 86400000', read] },
  { setUp: "PREPARE again FROM 'COMMIT AND CHAIN'", commands: ['EXECUTE again', read] },
  { setUp: 'SET completion_type = CHAIN', commands: ['COMMIT', read] },
  { setUp: 'SET completion_type = CHAIN', commands: ['# done\nROLLBACK', read] },
  { setUp: manual, commands: ['COMMIT', read] },
  { setUp: manual, commands: [`COMMIT; ${read}`] },
  { setUp: manual, commands: ['CALL read_again()'] },
  { setUp: manual, commands: ['COMMIT', '!SET nothing = 1', read] },
  { setUp: manual, commands: ['COMMIT', 'SAVEPOINT a', read] },
  { setUp: manual, commands: ['SET autocommit = 1, autocommit = 0', read] },
  { setUp: manual, commands: ['CHECK TABLE fresh', read] },
];

/** Returns the ids in the results of the command. */
async function run(session: Connection, command: string): Promise<number[]> {
  const sql = command.replace(/^[!?]/, '');
  if (command.startsWith('!')) {
    if (await session.query(sql).catch(() => null)) throw new Error(`${sql} did not fail`);
    return [];
  }
  const [results] = await (sql === command ? session.query(sql) : session.execute(sql));
  return ([results].flat(2) as RowDataPacket[]).flatMap((row) => row['id'] ?? []);
}

/** In each round the writer adds a row, and then the reader begins a transaction and reads. */
export async function historyOf(
  { commands, setUp = 'DO 0' }: Beginning,
  { reader, writer }: { readonly reader: Connection; readonly writer: Connection },
): Promise<Operation[]> {
  const operations: Operation[] = [];
  const record = (f: string, input: HistoryValue, output: HistoryValue): void => {
    const index = operations.length;
    const times = { callAt: 2 * index, endAt: 2 * index + 1, callNanos: null, endNanos: null };
    const position = { index, process: index % 2, callLine: index, endLine: index };
    operations.push({ ...times, ...position, f, input, output, outcome: 'ok' });
  };
  await writer.query('DELETE FROM fresh');
  await reader.query(setUp);
  for (let id = 0; id < 25; id += 1) {
    await writer.query(`INSERT INTO fresh VALUES (${id})`);
    record('add', id, id);
    let ids: number[] = [];
    for (const command of commands) ids = await run(reader, command);
    record('read', null, ids);
  }
  return operations;
}
