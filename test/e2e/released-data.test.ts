import { describe, expect, test } from 'vitest';
import { connectApp } from '../support/app-connection.ts';
import { BinraftCluster } from '../support/binraft-cluster.ts';
import { basePortOf } from '../support/cluster-ports.ts';
import { testInstallation } from '../support/mysql-server.ts';
import { figuresOf, provideData, releases } from '../support/released-data.ts';
import { runCommand } from '../support/run-command.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';

// This version starts on the data directories that each release wrote.

const basePort = basePortOf('released-data');
const { version } = await testInstallation();
// On MySQL 8.4, the first start of 0.1.0a fails at random, with error 1524 for the account `app`.
const writers = Object.values(releases).filter(
  (release) => !(release === releases['0.1.0a'] && version.startsWith('8.4.')),
);

describe.each(writers)('release $version', (release) => {
  test.each(['stopped', 'killed'] as const)(
    'every node serves all the data of a cluster that was %s',
    async (kind) => {
      using directory = temporaryDirectory();
      const target = { directory: directory.path, basePort };
      const expected = await provideData(release, { kind, ...target });

      await using cluster = await BinraftCluster.start({
        ...target,
        isFirstStart: true,
        isPatient: true,
      });

      for (const { node, mysql, ports } of await cluster.settled()) {
        const ownServer = mysql.role === 'primary' ? ports.readWrite : ports.readOnly;
        await using app = await connectApp(cluster, ownServer);
        expect(await figuresOf(app), node).toEqual(expected);
      }
      const check = await runCommand(['check', '--admin', String(cluster.node('n1').adminPort)]);
      expect(check.status, check.output).toBe(0);
    },
  );
});
