import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { appendFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import type { FaultTestResult } from '../../cli/fault-test/report/result-text.ts';
import { until } from '../support/eventually.ts';
import { boxPaths } from './box.ts';

/** Starts the installed `binraft fault-test` with these options. The result stops it. */
export async function startLoad(
  appPassword: string,
  options: readonly string[],
): Promise<() => Promise<FaultTestResult>> {
  writeFileSync('/run/app.password', appPassword, { mode: 0o600 });
  const child = spawn(join(boxPaths.installed, 'bin/binraft'), [
    ...['fault-test', '--until-stopped', '--rate=30', '--json', '--out=/var/log/fault-test'],
    ...options,
    '--password-file=/run/app.password',
  ]);
  let progress = '';
  child.stderr.on('data', (chunk: Buffer) => {
    progress += chunk;
    appendFileSync('/var/log/fault-test.log', chunk);
  });
  const ended = Promise.all([text(child.stdout), once(child, 'close')]);
  const mustRun = (): void => {
    if (child.exitCode !== null) throw new Error(`fault-test has ended early: ${progress}`);
  };
  await until(
    () => child.exitCode !== null || progress.includes('The load is running'),
    'the load runs',
  );
  mustRun();
  return async () => {
    mustRun();
    child.kill('SIGINT');
    const [output] = await ended;
    return JSON.parse(output);
  };
}
