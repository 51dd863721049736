import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';

/** MySQL's highest number, 2147483647, has ten digits too. */
const tenDigits = 1_000_000_000;
/** Version 0.1.0 continues the binlog that it finds, and cannot serve one with longer names. */
const nineDigits = 100_000_000;

/**
 * Gives all binlog files of a server's next run names of one length. Semisync can compare the names
 * as text, and an ack for `binlog.999999` then covers every commit in `binlog.1000000`. MySQL
 * continues after the highest number in the directory, also after a reset, and otherwise ignores a
 * file that its index does not list.
 */
export async function reserveBinlogNumbers(
  dataDirectory: string,
  { mayReturnToFirstRelease }: { readonly mayReturnToFirstRelease?: () => boolean },
): Promise<void> {
  const number = mayReturnToFirstRelease?.() === true ? nineDigits : tenDigits;
  await writeFile(join(dataDirectory, `binlog.${number}`), '', { flag: 'a', mode: 0o600 });
}
