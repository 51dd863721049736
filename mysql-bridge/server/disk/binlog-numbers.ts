import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';

/** MySQL's highest number, 2147483647, has ten digits too. */
const tenDigits = 1_000_000_000;

/**
 * Gives all binlog files of a server's next run names of one length. Semisync can compare the names
 * as text, and an ack for `binlog.999999` then covers every commit in `binlog.1000000`. MySQL
 * continues after the highest number in the directory, also after a reset, and otherwise ignores a
 * file that its index does not list.
 */
export async function reserveBinlogNumbers(dataDirectory: string): Promise<void> {
  await writeFile(join(dataDirectory, `binlog.${tenDigits}`), '', { flag: 'a', mode: 0o600 });
}
