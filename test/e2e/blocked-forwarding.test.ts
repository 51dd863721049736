import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';
import { hasFirewall } from '../support/firewall.ts';
import { runInOwnNetwork } from '../support/own-network.ts';

test.skipIf(!hasFirewall)(
  'a node that cannot forward sessions is not ready, and the status names the link',
  () => {
    const program = fileURLToPath(new URL('blocked-forwarding.ts', import.meta.url));
    const fault = 'cannot forward read-write sessions to port 7108 of n1 (no answer)';

    expect(JSON.parse(runInOwnNetwork(program, []))).toEqual({
      primary: 200,
      replica: 200,
      problems: [`n2 ${fault}`, `n3 ${fault}`],
      login: expect.stringContaining(`n2 ${fault}`),
      laterProblems: [],
    });
  },
);
