import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { concatBytes, latin1 } from '../../../../base/bytes.ts';
import { buildEvent } from '../../../../mysql-bridge/formats/binlog/checksum.ts';
import { encodeEntryPayload } from '../../../../mysql-bridge/formats/binlog/entry-payload.ts';
import { EventType } from '../../../../mysql-bridge/formats/binlog/event-types.ts';
import { AccountChanges } from '../../../../mysql-bridge/replication/ledger/account-changes.ts';
import { type Entry, EntryKind } from '../../../../raft/core/entry.ts';
import { eventPayload } from '../source/dump-fixtures.ts';
import { gtidOf } from './log-arbitrary.ts';

// `e2e/next-login.test.ts` has the statements of a real server.

type Kind = 'rows' | 'statement' | 'system-rows' | 'fragment';

function payloadOf(kind: Kind, index: number): Uint8Array {
  const gtid = gtidOf(index);
  if (kind === 'rows') return eventPayload(gtid);
  if (kind === 'fragment') return eventPayload(gtid, { fragment: 0, fragments: 2 });
  const header = { timestamp: 1, serverId: 1, logPos: 1, flags: 0 };
  const events =
    kind === 'statement'
      ? buildEvent({ ...header, type: EventType.query }, bodyOf(14, 'DROP USER app'))
      : buildEvent({ ...header, type: EventType.tableMap }, bodyOf(8, '\x05mysql\0\x04user\0'));
  const transactionBytes = BigInt(events.length);
  return encodeEntryPayload({ gtid, fragment: 0, isFinal: true, transactionBytes, events });
}

const bodyOf = (zeros: number, text: string) => concatBytes([new Uint8Array(zeros), latin1(text)]);

/** A node whose log has one entry, which its server has applied. */
function setUp() {
  const node = { log: ['rows'] as Kind[], ledgerIndex: 1, applied: 1, reported: 1, version: 0 };
  const changes = new AccountChanges({
    ledger: {
      ledgerIndex: 1,
      hasTransaction: ({ number }) => number <= node.ledgerIndex,
    },
    appliedIndex: () => node.reported,
    onChange: () => {
      node.version += 1;
    },
  });
  const write = (kind: Kind, { isPrimary }: { isPrimary: boolean }) => {
    const index = node.log.push(kind);
    if (isPrimary) changes.receive({ gtid: gtidOf(index), firstPayload: payloadOf(kind, index) });
  };
  const read = ({ isSnapshot = false } = {}) => {
    const entries = node.log
      .map((kind, at) => ({
        index: at + 1,
        kind: EntryKind.data,
        payload: payloadOf(kind, at + 1),
      }))
      .slice(node.ledgerIndex);
    node.ledgerIndex = node.log.length;
    if (!isSnapshot) changes.take(entries as unknown as Entry[]);
    changes.advance(node.ledgerIndex);
  };
  return { node, changes, write, read };
}

const steps = fc.array(
  fc.constantFrom(
    ...(['rows', 'statement', 'system-rows', 'fragment'] as const),
    ...(['read', 'snapshot', 'apply', 'apply', 'poll', 'crash', 'look', 'look'] as const),
  ),
  { maxLength: 60, size: 'max' },
);

test('what was read while the accounts were settled holds until the next announcement', async () => {
  await fc.assert(
    fc.property(steps, fc.boolean(), (plan, isPrimary) => {
      const { node, changes, write, read } = setUp();
      const accounts = () => node.log.slice(0, node.applied).filter((one) => one !== 'rows').length;
      let seen = { version: -1, accounts: 0 };
      const actions = {
        read,
        snapshot: () => read({ isSnapshot: true }),
        apply: () => {
          node.applied = Math.min(node.applied + 1, isPrimary ? node.log.length : node.ledgerIndex);
        },
        poll: () => {
          node.reported = Math.min(node.applied, node.ledgerIndex);
        },
        crash: () => {
          Object.assign(node, {
            log: node.log.slice(0, node.ledgerIndex),
            applied: 1,
            reported: 0,
          });
          changes.serverStopped();
        },
        look: () => {
          if (changes.isSettled) seen = { version: node.version, accounts: accounts() };
        },
      };
      for (const step of plan) {
        if (step in actions) actions[step as keyof typeof actions]();
        else write(step as Kind, { isPrimary });
        if (seen.version === node.version) expect(accounts()).toBe(seen.accounts);
      }
      read();
      node.reported = node.ledgerIndex;
      expect(changes.isSettled).toBe(true);
    }),
  );
});

test('ordinary rows announce nothing, however far the server is behind', () => {
  const { node, changes, write, read } = setUp();
  write('rows', { isPrimary: true });
  read();
  expect([node.version, changes.isSettled]).toEqual([0, true]);
});

test('a change outside the log is announced before and after, also if it fails', async () => {
  const { node, changes } = setUp();
  const change = changes.during(() => {
    expect([node.version, changes.isSettled]).toEqual([1, false]);
    return Promise.reject(new Error('lost'));
  });
  await expect(change).rejects.toThrow('lost');
  expect([node.version, changes.isSettled]).toEqual([2, true]);
});
