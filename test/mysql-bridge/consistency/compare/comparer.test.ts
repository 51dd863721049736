import { expect, test } from 'vitest';
import { scaledDeadline } from '../../../../base/deadline.ts';
import { compareMethod } from '../../../../mysql-bridge/consistency/compare/compare-protocol.ts';
import {
  Comparer,
  type ComparerParts,
} from '../../../../mysql-bridge/consistency/compare/comparer.ts';
import { FakeClock } from '../../../support/fake-clock.ts';

function primary() {
  const clock = new FakeClock();
  // Only the timer is tested, so the server answers every statement with its packet size.
  const connect = () => ({ query: () => Promise.resolve([{ bytes: 2 ** 30 }]), close() {} });
  const parts = {
    node: 'n1',
    role: () => 'primary',
    feed: { release() {} },
    onEnd() {},
    kept: () => [],
    repairProgress: () => 0,
    connect,
    clock,
  };
  const comparer = new Comparer(parts as unknown as ComparerParts);
  const begin = (session: string, isYielding = false, isUrgent = false, verifier?: string) =>
    comparer.reply({
      name: 'begin',
      session,
      with: {
        isBackground: true,
        isYielding,
        isUrgent,
        verifier,
        isPolling: true,
        method: compareMethod,
      },
    });
  return { clock, comparer, begin };
}

test('the comparison of a dead node times out, although another node keeps trying to begin one', async () => {
  const { clock, begin } = primary();
  await begin('dead');

  clock.advance(scaledDeadline(20_000));
  expect(await begin('new')).toMatchObject({ fault: { kind: 'busy' } });
  clock.advance(scaledDeadline(20_000));

  expect(await begin('new')).toMatchObject({ answer: { role: 'primary' } });
});

test('a round of verification replaces one of the same primary whose end was lost, and no other', async () => {
  const { begin } = primary();
  const round = (session: string, verifier?: string) => begin(session, false, false, verifier);
  await round('lost', 'n2');

  expect(await round('of another primary', 'n3')).toMatchObject({ fault: { kind: 'busy' } });
  expect(await round('a proof')).toMatchObject({ fault: { kind: 'busy' } });
  expect(await round('next', 'n2')).toMatchObject({ answer: { role: 'primary' } });
});

test('the background check gives up a node that it keeps waiting for a slower one', async () => {
  const { clock, comparer, begin } = primary();
  await begin('pass', true);
  expect(await begin('verification')).toMatchObject({ fault: { kind: 'busy' } });

  clock.advance(scaledDeadline(2000));
  await comparer.reply({ name: 'progress', session: 'pass', with: {} });

  expect(await begin('verification')).toMatchObject({ answer: { role: 'primary' } });
});

test('a verification for which a switchover waits goes before the background check, and no other', async () => {
  const { begin } = primary();
  await begin('pass', true);

  expect(await begin('urgent', false, true)).toMatchObject({ answer: { role: 'primary' } });
  expect(await begin('another', false, true)).toMatchObject({ fault: { kind: 'busy' } });
});
