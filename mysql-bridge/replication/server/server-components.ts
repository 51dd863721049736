import { readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { z } from 'zod';
import { scaledDeadline } from '../../../base/deadline.ts';
import { replaceFile } from '../../../base/durable-files.ts';
import { loginComponents } from './login-policy.ts';
import { allowedComponents } from './server-extras.ts';
import { textOf } from './server-facts.ts';
import type { SqlConnection } from './sql-connection.ts';

// Installs MySQL components. INSTALL COMPONENT is not replicated, and a replica accepts it only
// from its init file. That file stops at the first error, and installing a component twice is one.
// So a state file records which components are installed.

const stateSchema = z.array(z.string());
const timeoutMs = scaledDeadline(5_000);

/**
 * The state file is inside the data directory, so that it is replaced together with the components.
 */
function statePath(dataDirectory: string): string {
  return join(dataDirectory, 'binraft-components.json');
}

/**
 * Writes the init file that gives the server these components. Returns null if it has them already.
 */
export async function writeInitFile(options: {
  readonly path: string;
  readonly dataDirectory: string;
  readonly components: readonly string[];
}): Promise<string | null> {
  const installed = await readState(options.dataDirectory);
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

/** Records the components of a started server for its next start, and returns the missing ones. */
export async function recordComponents(
  connection: SqlConnection,
  options: { readonly dataDirectory: string; readonly components: readonly string[] },
): Promise<readonly string[]> {
  const rows = await connection.query('SELECT component_urn AS urn FROM mysql.component', {
    timeoutMs,
  });
  const urns = new Set(rows.map((row) => textOf(row, 'urn')));
  // A login policy that root has installed by hand is not the node's to uninstall.
  const own = [...options.components, ...(await readState(options.dataDirectory))];
  const installed = allowedComponents
    .filter((name) => urns.has(`file://${name}`))
    .filter((name) => own.includes(name) || !loginComponents.includes(name));
  await replaceFile(statePath(options.dataDirectory), JSON.stringify(installed));
  return options.components.filter((name) => !installed.includes(name));
}

/** An unreadable file counts as empty, and is rewritten after the start. */
async function readState(dataDirectory: string): Promise<readonly string[]> {
  try {
    const text = await readFile(statePath(dataDirectory), 'utf8');
    return stateSchema.parse(JSON.parse(text)).filter((name) => allowedComponents.includes(name));
  } catch {
    return [];
  }
}
