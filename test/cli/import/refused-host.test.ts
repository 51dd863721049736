import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { SystemClock } from '../../../base/clock.ts';
import { connectToCluster, hasLostConnection } from '../../../cli/import/cluster-connection.ts';
import { ConnectionLost } from '../../../cli/import/follow/interruptions.ts';
import { askSource } from '../../../cli/import/follow/source-link.ts';
import { writeEarlyErr } from '../../../mysql-bridge/formats/protocol/err-packet.ts';
import { ErrorNumber } from '../../../mysql-bridge/formats/protocol/error-numbers.ts';
import { encodePacket } from '../../../mysql-bridge/formats/protocol/packet-writer.ts';
import { CopySession } from '../../../node/changes/copy/copy-session.ts';

// MySQL never blocks a client on its own host. This fake sends only what MySQL sends to a host
// that it refuses: an error instead of the greeting, without an SQLSTATE.

const clock = new SystemClock();
const account = { user: 'reader', password: 'only-for-tests' };

/** What following, an import's session in the cluster, and an initial copy reject with. */
async function failuresAt(number: number): Promise<readonly unknown[]> {
  const refusal = encodePacket(writeEarlyErr({ number, message: 'refused' }), 0);
  const server = createServer((socket) => socket.on('error', () => undefined).end(refusal));
  onTestFinished(() => void server.close());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const endpoint = { host: '127.0.0.1', port: (server.address() as AddressInfo).port };
  const attempts = [
    askSource({ address: { ...endpoint, ...account }, clock }, () => Promise.resolve()),
    connectToCluster({ ...endpoint, ...account, authority: null }),
    CopySession.open({ kind: 'tcp', ...endpoint }, account, clock),
  ];
  return await Promise.all(attempts.map((attempt) => attempt.catch((thrown: unknown) => thrown)));
}

test.each(['hostIsBlocked', 'hostNotPrivileged'] as const)('%s is not retried', async (name) => {
  const [source, cluster, copy] = await failuresAt(ErrorNumber[name]);
  expect(source).toMatchObject({ code: 'IMPORT_SOURCE_FAILED' });
  expect(String(source)).toContain('reader@127.0.0.1');
  expect(hasLostConnection(cluster)).toBe(false);
  expect(copy).toMatchObject({ code: 'CHANGES_ACCESS_DENIED' });
});

test.each(['conCount', 'cannotCreateThread'] as const)('%s is retried', async (name) => {
  const [source, cluster, copy] = await failuresAt(ErrorNumber[name]);
  expect(source).toBeInstanceOf(ConnectionLost);
  expect(hasLostConnection(cluster)).toBe(true);
  expect(copy).toMatchObject({ code: 'CHANGES_UNAVAILABLE' });
});
