import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { type AddressInfo, connect, type Server } from 'node:net';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { ByteQuorum, followOn } from '../../bench/limits/byte-quorum.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';
import { waitFor } from '../support/wait-for.ts';

async function startFollower(path: string): Promise<{ server: Server; port: number }> {
  const server = await followOn(0, path);
  onTestFinished(() => void server.close());
  return { server, port: (server.address() as AddressInfo).port };
}

test('an append completes when two of three files have it, and all files end up equal', async () => {
  using directory = temporaryDirectory();
  const paths = ['leader', 'first', 'second'].map((name) => join(directory.path, name));
  const [leader = '', ...others] = paths;
  const followers = await Promise.all(others.map(startFollower));
  const reached: number[] = [];
  using quorum = await ByteQuorum.connect(
    followers.map(({ port }) => port),
    leader,
  );
  const pieces = Array.from({ length: 200 }, (_, number) => new Uint8Array(number).fill(number));
  const all = Buffer.concat(pieces);
  const holders = async (): Promise<number> => {
    const contents = await Promise.all(paths.map((path) => readFile(path)));
    return contents.filter((content) => content.equals(all)).length;
  };

  const appended = pieces.map(async (piece, number) => {
    await quorum.append(piece);
    reached.push(number);
  });
  await appended.at(-1);
  expect(await holders()).toBeGreaterThanOrEqual(2);
  expect(reached).toEqual([...pieces.keys()]);
  await waitFor(async () => expect(await holders()).toBe(3));
});

test('the leader and one follower are enough while the other does not respond', async () => {
  using directory = temporaryDirectory();
  const first = await startFollower(join(directory.path, 'first'));
  const silent = await startFollower(join(directory.path, 'silent'));
  silent.server.removeAllListeners('connection');
  const ports = [silent.port, first.port];
  using quorum = await ByteQuorum.connect(ports, join(directory.path, 'leader'));

  await quorum.append(Uint8Array.of(1, 2, 3));
  expect(await readFile(join(directory.path, 'first'))).toHaveLength(3);
});

test('a follower outlives a leader that resets its connection', async () => {
  using directory = temporaryDirectory();
  const { server, port } = await startFollower(join(directory.path, 'follower'));
  const leader = connect(port, '127.0.0.1');
  const [accepted] = await once(server, 'connection');
  leader.write('bytes');
  await once(leader, 'data');

  leader.resetAndDestroy();

  await waitFor(() => expect(accepted.errored).toMatchObject({ code: 'ECONNRESET' }));
  expect(server.listening).toBe(true);
});
