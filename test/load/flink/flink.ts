import { execFile } from 'node:child_process';
import { globSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { condaEnvironment } from '../../support/conda.ts';

export type TextRow = readonly (string | null)[];
/** The kind is +I, -U, +U or -D. */
export type FlinkChange = readonly [kind: string, row: TextRow];

export const flinkVersion = '2.2.0';
const program = fileURLToPath(new URL('ReadChanges.java', import.meta.url));

/** Returns the directory of Flink and its Java. The first call downloads about 500 MB. */
export function installFlink(): string {
  const packages = [`apache-flink-libraries=${flinkVersion}`, 'openjdk=17'];
  return condaEnvironment(`flink-${flinkVersion}`, packages);
}

/** Runs a Flink job that reads a file of events. Rejects if the job fails. */
export async function readWithFlink(
  file: string,
  table: { readonly columns: readonly string[]; readonly hasSchema: boolean },
): Promise<readonly FlinkChange[]> {
  const prefix = installFlink();
  const [libraries] = globSync(join(prefix, 'lib/python3*/site-packages/pyflink/lib'));
  writeFileSync(
    `${file}.sql`,
    `CREATE TABLE changes (${table.columns.join(', ')}) WITH (
      'connector' = 'filesystem',
      'path' = '${file}',
      'format' = 'debezium-json',
      'debezium-json.timestamp-format.standard' = 'ISO-8601',
      'debezium-json.schema-include' = '${table.hasSchema}')`,
  );
  const args = ['-XX:TieredStopAtLevel=1', '-cp', `${libraries}/*`, program, `${file}.sql`];
  const limits = { timeout: 600_000, maxBuffer: 2 ** 26 };
  const { stdout } = await promisify(execFile)(join(prefix, 'bin/java'), args, limits);
  return stdout
    .split('\n')
    .filter((line) => line.startsWith('["'))
    .map((line) => JSON.parse(line));
}
