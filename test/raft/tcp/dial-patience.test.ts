import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';
import { DialPatience } from '../../../raft/tcp/dial-patience.ts';
import { hasFirewall } from '../../support/firewall.ts';
import { runInOwnNetwork } from '../../support/own-network.ts';

test('dials are short only after a connection has ended, and only a few times', () => {
  const patience = new DialPatience();
  expect(patience.waitMs).toBeNull();

  patience.connectionEnded();
  for (let dials = 0; dials < 6; dials += 1) {
    expect(patience.waitMs).not.toBeNull();
    patience.unanswered();
  }

  expect(patience.waitMs).toBeNull();
});

test('a distant host gets time for its answer', () => {
  const patience = new DialPatience();

  patience.answered(300);
  patience.connectionEnded();

  expect(patience.waitMs).toBe(1200);
});

test.skipIf(!hasFirewall)('a link does not wait for a dial whose packet was lost', () => {
  const program = fileURLToPath(new URL('lost-dial.ts', import.meta.url));

  expect(JSON.parse(runInOwnNetwork(program, []))).toEqual(['up', 'down', 'up']);
});
