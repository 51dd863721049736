import { expect, test } from 'vitest';
import { silentLogger } from '../../base/logger.ts';
import { StatementWatch } from '../../cluster/statement-watch.ts';
import type { StatementRequest } from '../../cluster/status/statement-news.ts';
import type { MySqlExit } from '../../mysql-bridge/server/mysql-server.ts';
import type { Suspect } from '../../proxy/core/suspects.ts';
import { settle } from '../mysql-bridge/role/bridge-fakes.ts';
import { FakeClock } from '../support/fake-clock.ts';

const digest = 'select deadly ( ? )';
const crash: MySqlExit = {
  status: null,
  signal: 'SIGSEGV',
  wanted: true,
  isSudden: true,
  lastErrors: [],
};

/** A node whose sessions and neighbours are played by the test. */
function node() {
  const clock = new FakeClock();
  const told: StatementRequest[] = [];
  const published: (readonly Suspect[])[] = [];
  let exited: (exit: MySqlExit) => void = () => undefined;
  const watch = new StatementWatch({
    clock,
    logger: silentLogger,
    server: {
      onExit: (listener) => {
        exited = listener;
        return () => undefined;
      },
    },
    proxy: { setSuspects: (suspects) => void published.push(suspects) },
    peers: { tellStatements: (news) => void told.push(news) },
  });
  const die = async (exit: MySqlExit): Promise<void> => {
    watch.hear({ kind: 'cut', digest });
    exited(exit);
    clock.advance(1000);
    await settle();
  };
  return { watch, die, told, published, clock, exit: () => exited(crash) };
}

test('what ran when two servers died is refused here, and the other nodes are told each time', async () => {
  const { die, told, published, watch } = node();
  await die(crash);
  expect(published.at(-1)).toEqual([{ digest, isRefused: false }]);
  await die(crash);
  expect(published.at(-1)).toEqual([{ digest, isRefused: true }]);
  expect(watch.refused).toMatchObject([{ digest, deaths: 2 }]);
  expect(told).toMatchObject([{ suspects: [{ deaths: 1 }] }, { suspects: [{ deaths: 2 }] }]);
});

test.each([
  ['the node itself ended', { ...crash, isSudden: false }],
  ['was told to shut down', { ...crash, status: 0, signal: null }],
])('a server that %s says nothing about what ran', async (_what, exit) => {
  const { die, told, published } = node();
  await die(exit);
  expect([told, published]).toEqual([[], []]);
});

test('a suspect that any server has lived through is cleared on all nodes', async () => {
  const { die, told, published, watch } = node();
  await die(crash);
  watch.hear({ kind: 'ended', digest });
  expect(published.at(-1)).toEqual([]);
  expect(told.at(-1)).toEqual({ kind: 'allow', digest });
});

test('a session that tells only after the death is passed on before another node can serve', async () => {
  const { clock, exit, told, watch } = node();
  exit();
  for (const _ of ['one session', 'another']) {
    watch.hear({ kind: 'cut', digest });
    clock.advance(10);
    await settle();
    expect(told).toMatchObject([{ suspects: [{ digest, deaths: 1 }] }]);
  }
});
