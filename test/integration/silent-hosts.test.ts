import { fileURLToPath } from 'node:url';
import { expect, test, vi } from 'vitest';
import { deadlineScaleVariable } from '../../base/deadline.ts';
import { hasFirewall } from '../support/firewall.ts';
import { runInOwnNetwork } from '../support/own-network.ts';

test.skipIf(!hasFirewall)(
  'connections without heartbeats end when the other host is silent',
  () => {
    // A busy machine does not keep the kernel from answering.
    vi.stubEnv(deadlineScaleVariable, '1');
    const program = fileURLToPath(new URL('silent-hosts.ts', import.meta.url));

    expect(runInOwnNetwork(program, ['10.77.0.1/32', 'fd77::1/128']).trim().split('\n')).toEqual([
      'an idle connection: ETIMEDOUT',
      'data over IPv4: ETIMEDOUT',
      'data over IPv6: ETIMEDOUT',
      'a slow reader and a short cut: 30000000 bytes',
      'a stream of the admin port: closed at both ends',
      "an import's statement: lost",
    ]);
  },
);
