import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

/** Writes a result without samples. `fields` replace those of its top level. */
export function writeResultFile(directory: string, name: string, fields: object): void {
  const result = {
    measuredAt: '2027-01-05T00:00:00.000Z',
    options: { rounds: 3, seconds: 2 },
    machine: machineWith({}),
    contenders: [],
    samples: [],
    ...fields,
  };
  mkdirSync(directory, { recursive: true });
  writeFileSync(join(directory, `${name}.json`), JSON.stringify(result));
}

export function machineWith(versions: Readonly<Record<string, string>>): object {
  const hardware = { cpu: 'any', cores: 2, memoryGiB: 24, syncMs: 0.2 };
  return { ...hardware, versions: { mysql: '9.7.4', node: '26.15.1', ...versions } };
}
