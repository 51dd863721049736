import { SystemClock } from '../base/clock.ts';
import { codeOf, messageOf } from '../base/errors.ts';
import { readNodeConfig } from '../node/config/config.ts';
import type { NodeConfig } from '../node/config/config-schema.ts';
import { environment } from '../node/config/environment.ts';
import { adminAddressOf } from '../node/config/own-node.ts';
import { tuneHeapForCopying } from '../node/heap-growth.ts';
import { runBackup } from './backup/run-backup.ts';
import { openStore } from './client/open-store.ts';
import { proverOf } from './commands/options/backup-arguments.ts';
import { Parent } from './node/parent.ts';
import { untilStopped } from './shell/until-stopped.ts';

// The program that a node runs for the `backup` setting of its node.yaml: `binraft backup --follow`
// with the cluster secret. It is a process of its own so that compressing, encrypting and
// proving never delay the node. Its arguments are the path of node.yaml and the setting as JSON.

tuneHeapForCopying();
const [, , configFile = '', setting = ''] = process.argv;
const parent = new Parent();
const line = (text: string): void => parent.send({ kind: 'progress', text });
const shell = {
  clock: new SystemClock(),
  terminal: { hasColours: false, line, progress: (): void => undefined },
};

try {
  await untilStopped(shell.clock, async (stopped) => {
    const config = readNodeConfig(configFile);
    const backup: NonNullable<NodeConfig['backup']> = JSON.parse(setting);
    const { target, keyFile, keepDays, proveIn, provePort: port } = backup;
    const mysqld = config.mysql.mysqld || (environment.mysqld ?? '');
    const orphaned = new AbortController();
    void parent.stopped.then(() => orphaned.abort());
    const signal = AbortSignal.any([stopped, orphaned.signal]);
    const options = {
      store: await openStore(target, keyFile === null ? {} : { keyFile }, { ...shell, signal }),
      admin: adminAddressOf(config),
      node: config.node,
      isFollowed: true,
      keepDays: keepDays ?? undefined,
      prove: proverOf(proveIn ?? undefined, { port, mysqld }, shell),
    };
    await runBackup(options, shell, signal);
  });
} catch (thrown) {
  parent.send({ kind: 'fatal', code: codeOf(thrown) ?? 'INTERNAL', message: messageOf(thrown) });
  process.exitCode = 1;
} finally {
  parent.close();
}
