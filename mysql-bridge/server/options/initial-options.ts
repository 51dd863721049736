import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { z } from 'zod';
import { replaceFile } from '../../../base/durable-files.ts';
import { pathExists } from '../machine.ts';
import { chosenOptions } from './option-names.ts';
import { inDigits } from './option-values.ts';

// Some options decide the format of a data directory. mysqld must be given them when it initializes
// the directory, and the same values at every later start.

/** The options with MySQL's defaults. */
const defaults: Readonly<Record<string, string>> = {
  innodb_data_file_path: 'ibdata1:12M:autoextend',
  innodb_page_size: '16384',
  lower_case_table_names: '0',
};

export const initialOptionNames: readonly string[] = Object.keys(defaults);

/** The size limit of the system tablespace may change later, so mysqld checks that option. */
const unchangeable: readonly string[] = ['innodb_page_size', 'lower_case_table_names'];
const stateSchema = z.record(z.string(), z.string());

type Options = Readonly<Record<string, string>>;

/** The user's options that `mysqld --initialize` needs, as its arguments. */
export function initialArguments(extraOptions: Options): readonly string[] {
  return [...chosenOptions(extraOptions)]
    .filter(([name]) => initialOptionNames.includes(name))
    .map(([name, value]) => `--${name}=${value}`);
}

/** Records the options that a data directory was initialized with, or has started with. */
export async function recordInitialOptions(
  dataDirectory: string,
  extraOptions: Options,
): Promise<void> {
  const text = JSON.stringify(unchangeableValues(extraOptions));
  await replaceFile(statePath(dataDirectory), text);
}

/** One sentence for each option that does not fit the data directory, if there is one. */
export async function initialOptionFaults(
  dataDirectory: string,
  extraOptions: Options,
): Promise<readonly string[]> {
  const recorded = await readState(dataDirectory);
  if (recorded === null) return [];
  return Object.entries(unchangeableValues(extraOptions))
    .filter(([name, value]) => value !== recorded[name])
    .map(
      ([name, value]) =>
        `option ${name} = ${value} cannot work: the data in ${dataDirectory} was initialized with ${recorded[name]}, and MySQL cannot change that. Set the option in a new cluster before its first start, and import the data`,
    );
}

function statePath(dataDirectory: string): string {
  return join(dataDirectory, 'binraft-initial-options.json');
}

async function readState(dataDirectory: string): Promise<Options | null> {
  try {
    return stateSchema.parse(JSON.parse(await readFile(statePath(dataDirectory), 'utf8')));
  } catch {
    // Version 0.1.0 wrote no state file, and could start a server only with the defaults.
    const hasStarted = await pathExists(join(dataDirectory, 'auto.cnf'));
    return hasStarted ? defaults : null;
  }
}

function unchangeableValues(extraOptions: Options): Options {
  const chosen = chosenOptions(extraOptions);
  return Object.fromEntries(
    unchangeable.map((name) => [name, inDigits(chosen.get(name) ?? defaults[name] ?? '')]),
  );
}
