import { readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { z } from 'zod';
import { scaledDeadline } from '../../../base/deadline.ts';
import { replaceFile } from '../../../base/durable-files.ts';
import { allowedComponents } from './server-extras.ts';
import { textOf } from './server-facts.ts';
import type { SqlConnection } from './sql-connection.ts';

// Components are installed by a statement that no binlog carries, and a replica refuses it to
// everybody but its init file. That one stops at the first error, and an error it is to install
// what is there: so it must be known what is.

const noteSchema = z.array(z.string());
const timeoutMs = scaledDeadline(5_000);

/** In the data folder, as the components themselves are: new data has neither. */
function notePath(dataDirectory: string): string {
  return join(dataDirectory, 'binraft-components.json');
}

/** Writes what a server must run at its start to have these components; null when it has them. */
export async function writeInitFile(options: {
  readonly path: string;
  readonly dataDirectory: string;
  readonly components: readonly string[];
}): Promise<string | null> {
  const installed = await readNote(options.dataDirectory);
  const surplus = installed.filter((name) => !options.components.includes(name));
  const missing = options.components.filter((name) => !installed.includes(name));
  const statements = [
    ...surplus.map((name) => `UNINSTALL COMPONENT 'file://${name}';\n`),
    ...missing.map((name) => `INSTALL COMPONENT 'file://${name}';\n`),
  ];
  await rm(options.path, { force: true });
  if (statements.length === 0) return null;
  await writeFile(options.path, statements.join(''), { mode: 0o600 });
  return options.path;
}

/** Notes what a server that has started has, for its next start; tells what of it is not there. */
export async function noteComponents(
  connection: SqlConnection,
  options: { readonly dataDirectory: string; readonly components: readonly string[] },
): Promise<readonly string[]> {
  const rows = await connection.query('SELECT component_urn AS urn FROM mysql.component', {
    timeoutMs,
  });
  const urns = new Set(rows.map((row) => textOf(row, 'urn')));
  const installed = allowedComponents.filter((name) => urns.has(`file://${name}`));
  await replaceFile(notePath(options.dataDirectory), JSON.stringify(installed));
  return options.components.filter((name) => !installed.includes(name));
}

/** Whatever cannot be read is written anew after the start. */
async function readNote(dataDirectory: string): Promise<readonly string[]> {
  try {
    const text = await readFile(notePath(dataDirectory), 'utf8');
    return noteSchema.parse(JSON.parse(text)).filter((name) => allowedComponents.includes(name));
  } catch {
    return [];
  }
}
