import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { encodeEntryPayload } from '../../../../mysql-bridge/formats/binlog/entry-payload.ts';
import { encodeServerUuid } from '../../../../mysql-bridge/formats/binlog/server-uuid.ts';
import { CommitFinder } from '../../../../mysql-bridge/replication/ledger/commit-finder.ts';
import type { CommitVerdict } from '../../../../mysql-bridge/replication/ledger/commit-search.ts';
import { logIndex, term } from '../../../../raft/core/types.ts';
import { buildTransaction } from '../../../simulation/mysql/event-bytes.ts';
import { ArrayRaft } from '../../../support/array-raft.ts';
import { FakeClock } from '../../../support/fake-clock.ts';

const serverUuid = '3e11fa47-71ca-11e1-9e33-c80aa9429562';

class Scene {
  readonly raft = new ArrayRaft();
  readonly clock = new FakeClock();
  readonly verdicts: CommitVerdict[] = [];
  readonly #finder = new CommitFinder({ raft: this.raft, clock: this.clock, waitMs: 5000 });

  /** Appends a transaction in fragments of 40 bytes, all of them or only the first `count`. */
  write(entryTerm: number, connectionId: number, count = Number.POSITIVE_INFINITY): number {
    const number = this.raft.status.lastIndex + 1;
    const stamp = { serverId: 1, timestampSeconds: 1, number, xid: 1, offset: 4 };
    const all = buildTransaction(
      { edits: [], schemaChange: { kind: 'create-table', table: 't' }, connectionId },
      { ...stamp, serverUuid: encodeServerUuid(serverUuid), lastCommitted: 0, sequenceNumber: 1 },
    );
    const gtid = { serverUuid, tag: '', number: BigInt(number) };
    for (let fragment = 0; fragment < count && fragment * 40 < all.length; fragment += 1) {
      const events = all.subarray(fragment * 40, (fragment + 1) * 40);
      const isFinal = (fragment + 1) * 40 >= all.length;
      const header = { gtid, fragment, isFinal, transactionBytes: BigInt(all.length) };
      this.raft.append(entryTerm, encodeEntryPayload({ ...header, events }));
    }
    return this.raft.status.lastIndex;
  }

  elect(): void {
    this.raft.append(2, null);
    this.raft.change({ term: term(2), isTailDecided: true });
    this.raft.commit();
  }

  ask(connectionId: number, after = 0): void {
    void this.#finder.find({ term: 1, after, connectionId }).then((v) => this.verdicts.push(v));
  }

  async pass(ms: number): Promise<void> {
    for (let passed = 0; passed < ms; passed += 20) {
      this.clock.advance(20);
      await nextTurn();
    }
  }
}

test('only a whole transaction of that connection, in that term and after the given index, counts', async () => {
  const scene = new Scene();
  const earlier = scene.write(1, 7);
  scene.write(1, 8);
  scene.write(1, 9, 3);
  scene.ask(8);
  scene.ask(7, earlier);
  scene.ask(9);
  scene.ask(10);
  scene.elect();
  scene.write(2, 10);
  scene.raft.commit();
  await scene.pass(100);
  expect(scene.verdicts).toEqual(['committed', 'absent', 'absent', 'absent']);
});

test('there is no verdict until a later term has committed an entry', async () => {
  const scene = new Scene();
  scene.raft.change({ term: term(2), isTailDecided: false });
  scene.ask(7);
  await scene.pass(2000);
  expect(scene.verdicts).toEqual([]);
  scene.write(1, 7);
  scene.elect();
  await scene.pass(100);
  expect(scene.verdicts).toEqual(['committed']);
});

test.each([
  ['the term goes on', 1, 1000],
  ['no leader is elected in time', 2, 5100],
])('the outcome is unknown if %s', async (_, currentTerm, ms) => {
  const scene = new Scene();
  scene.raft.change({ term: term(currentTerm), isTailDecided: currentTerm === 1 });
  scene.ask(7);
  await scene.pass(ms);
  expect(scene.verdicts).toEqual(['unknown']);
});

test('the outcome is unknown if the log was compacted past the given index', async () => {
  const scene = new Scene();
  const compacted = scene.write(1, 7);
  scene.elect();
  scene.raft.change({ firstIndex: logIndex(compacted + 1) });
  scene.ask(7);
  await scene.pass(100);
  expect(scene.verdicts).toEqual(['unknown']);
});
