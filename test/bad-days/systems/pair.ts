import { cpSync, globSync, mkdtempSync, realpathSync, statfsSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { forgetRun, saveRunState } from '../../faults/site/leftovers.ts';
import { ownIdentity } from '../../faults/site/run-identity.ts';
import { Scene } from '../scene.ts';
import { runAll, testPassword } from '../sql.ts';
import { startCluster } from './cluster.ts';
import { startPlain } from './plain.ts';
import type { Setup, System } from './system.ts';

/** The two systems that are compared. Only one pair can exist at a time. */
export interface Pair extends AsyncDisposable {
  readonly plain: System;
  readonly binraft: System;
  copyLogs(target: string): void;
}

/** The account `shop` is for the innocent clients. The others make the trouble. */
const commonSchema = [
  'CREATE DATABASE shop',
  'CREATE TABLE shop.orders (id INT PRIMARY KEY)',
  'CREATE TABLE shop.numbers (n INT PRIMARY KEY)',
  `INSERT INTO shop.numbers VALUES ${Array.from({ length: 1000 }, (_, n) => `(${n})`).join()}`,
  'CREATE TABLE shop.stock (id INT PRIMARY KEY, sold INT)',
  'INSERT INTO shop.stock VALUES (1, 0)',
  ...['shop', 'analyst', 'nobody'].map(
    (user) => `CREATE USER ${user} IDENTIFIED BY '${testPassword}'`,
  ),
  'GRANT SELECT, INSERT, UPDATE ON shop.* TO shop',
  'GRANT SELECT ON shop.* TO analyst',
];

export async function startPair(setup: Setup = {}): Promise<Pair> {
  await using stack = new AsyncDisposableStack();
  const directory = realpathSync(mkdtempSync(join(parentDirectory(), 'binraft-bad-days-')));
  saveRunState(ownIdentity(), { folders: [directory], temporary: directory });
  stack.defer(() => forgetRun(ownIdentity(), { hasVerdict: false }));
  const plain = await startPlain(stack, join(directory, 'plain'), setup);
  const binraft = await startCluster(stack, join(directory, 'binraft'), setup);
  for (const system of [plain, binraft]) {
    await using scene = await Scene.open(system);
    await runAll(await scene.connect('administrator'), commonSchema);
  }
  const parts = stack.move();
  return {
    plain,
    binraft,
    copyLogs(target) {
      for (const log of globSync(['*/*.log', '*/*/mysql/log/*.log'], { cwd: directory }))
        cpSync(join(directory, log), join(target, log));
    },
    [Symbol.asyncDispose]: () => parts.disposeAsync(),
  };
}

/** On one real disk, each host would wait for the writes of the others. */
function parentDirectory(): string {
  const { bavail, frsize } = statfsSync('/dev/shm');
  const isRoomy = bavail * frsize >= 8 * 1024 ** 3;
  return isRoomy && process.env['TMPDIR'] === undefined ? '/dev/shm' : tmpdir();
}
