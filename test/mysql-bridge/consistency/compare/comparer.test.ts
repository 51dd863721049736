import { expect, test } from 'vitest';
import { scaledDeadline } from '../../../../base/deadline.ts';
import { compareMethod } from '../../../../mysql-bridge/consistency/compare/compare-protocol.ts';
import {
  Comparer,
  type ComparerParts,
} from '../../../../mysql-bridge/consistency/compare/comparer.ts';
import { FakeClock } from '../../../support/fake-clock.ts';

test('the comparison of a dead node times out, although another node keeps trying to begin one', async () => {
  const clock = new FakeClock();
  // Only the timer is tested, so the server answers every statement with its packet size.
  const connect = () => ({ query: () => Promise.resolve([{ bytes: 2 ** 30 }]), close() {} });
  const parts = {
    node: 'n1',
    role: () => 'primary',
    feed: { release() {} },
    onEnd() {},
    connect,
    clock,
  };
  const comparer = new Comparer(parts as unknown as ComparerParts);
  const begin = (session: string) =>
    comparer.reply({ name: 'begin', session, with: { isBackground: true, method: compareMethod } });
  await begin('dead');

  clock.advance(scaledDeadline(20_000));
  expect(await begin('new')).toMatchObject({ fault: { kind: 'busy' } });
  clock.advance(scaledDeadline(20_000));

  expect(await begin('new')).toMatchObject({ answer: { role: 'primary' } });
});
