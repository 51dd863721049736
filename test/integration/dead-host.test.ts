import { spawnSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';
import { hasFirewall } from '../support/firewall.ts';
import { runInOwnNetwork } from '../support/own-network.ts';

// A host that loses power closes no connection. Each way to connect must end them by itself.

const hasPrograms =
  spawnSync('haproxy', ['-v']).status === 0 && spawnSync('helm', ['version']).status === 0;
const expected = { waits: 'closed', sends: 'closed', silentQuery: 'answered' };

function run(program: string): unknown {
  const addresses = ['10.0.0.1', '10.0.0.2', '10.0.0.3', '10.0.0.9'];
  return JSON.parse(runInOwnNetwork(fileURLToPath(new URL(program, import.meta.url)), addresses));
}

test.skipIf(!hasFirewall || !hasPrograms || process.getuid?.() !== 0)(
  'each shipped HAProxy ends the sessions of a dead host, keeps silent ones, and is not root',
  () => {
    const port = { ...expected, connects: true };
    const way = (ofPort: object) => ({ isRoot: false, readWrite: ofPort, readOnly: ofPort });
    const alsoForClients = way({ ...port, ofDeadClient: 'closed' });

    expect(run('dead-host-balancers.ts')).toMatchObject({
      manual: alsoForClients,
      backups: alsoForClients,
      compose: alsoForClients,
      // Its clients are in the same pod.
      chart: way(port),
      chartBackups: way(port),
    });
  },
);

test.skipIf(!hasFirewall)("the manual's settings of the kernel do the same for a driver", () => {
  expect(run('dead-host-driver.ts')).toEqual(expected);
});
