import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { sourceFiles } from '../support/source-files.ts';

const root = new URL('../../', import.meta.url);
const folders = ['base', 'log-store', 'mysql-bridge', 'node', 'proxy', 'raft', 'cli/node'];
const blockingImport =
  /import \{[^}]*(?:Sync|makeDirectory|readBlocking)\b[^}]*\} from '(?:node:fs|node:child_process|\.[^']*)'/;

/** The files that may block, by the reason why that does not stop Raft. */
const allowed = {
  'for /proc, which is on no disk': [
    'base/descriptors.ts',
    'base/memory-limit.ts',
    'mysql-bridge/server/process/activity-meter.ts',
    'mysql-bridge/server/process/is-ending.ts',
    'mysql-bridge/storage/space/server-inspection.ts',
    'node/ports.ts',
  ],
  'for a descriptor that does not block, or at the exit': [
    'base/direct-socket.ts',
    'base/queued-output.ts',
  ],
  'before Raft runs, or in a command': [
    'base/durable-files.ts',
    'base/file-reader.ts',
    'base/make-directory.ts',
    'mysql-bridge/server/options/plugin-options.ts',
    'node/audit/feed-position.ts',
    'node/backup/store/directory-store.ts',
    'node/config/config.ts',
    'node/config/members-file.ts',
    'node/config/own-node.ts',
    'node/config/secret-files.ts',
    'node/directory/data-directory.ts',
    'node/directory/data-series.ts',
    'node/directory/directory-lock.ts',
    'node/directory/discard-data.ts',
    'node/directory/flag-file.ts',
    'node/directory/predecessor-file.ts',
    'node/identity/tls-identity.ts',
    'node/system-world.ts',
    'node/version.ts',
  ],
};

test('only the listed files of a node call the file system or a program synchronously', () => {
  const blocking = folders
    .flatMap(sourceFiles)
    .filter((path) => blockingImport.test(readFileSync(new URL(path, root), 'utf8')));
  expect(blocking.toSorted()).toEqual(Object.values(allowed).flat().toSorted());
});
