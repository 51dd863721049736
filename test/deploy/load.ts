import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { appendFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import type { FaultTestResult } from '../../cli/fault-test/report/result-text.ts';
import { until } from '../support/eventually.ts';
import { boxPaths } from './box.ts';

/** The password of `app`, and the cluster's `ca.pem`, which only a load on other hosts needs. */
export interface LoadLogin {
  readonly password: string;
  readonly authority?: string;
}

/** Starts the installed `binraft fault-test` with these options. The result stops it. */
export async function startLoad(
  { password, authority }: LoadLogin,
  options: readonly string[],
): Promise<() => Promise<FaultTestResult>> {
  writeFileSync('/run/app.password', password, { mode: 0o600 });
  if (authority !== undefined) writeFileSync('/run/ca.pem', authority);
  const child = spawn(join(boxPaths.installed, 'bin/binraft'), [
    ...['fault-test', '--until-stopped', '--rate=30', '--json', '--out=/var/log/fault-test'],
    ...options,
    '--password-file=/run/app.password',
    ...(authority === undefined ? [] : ['--ca-file=/run/ca.pem']),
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
