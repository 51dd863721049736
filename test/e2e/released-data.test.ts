import { describe, expect, test } from 'vitest';
import { connectApp } from '../support/app-connection.ts';
import { BinraftCluster } from '../support/binraft-cluster.ts';
import { basePortOf } from '../support/cluster-ports.ts';
import { giveEmptyServers } from '../support/prepare-servers.ts';
import { figuresOf, fullArchives, provideData, releases } from '../support/released-data.ts';
import { runCommand } from '../support/run-command.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';

// This version starts on the data directories that each release wrote. The committed ones lack
// MySQL's files, so each node applies its whole log to an empty server.

const basePort = basePortOf('released-data');
/** Without MySQL's files, `stopped` is only an earlier state of the same log. */
const kinds = fullArchives === null ? (['killed'] as const) : (['stopped', 'killed'] as const);

describe.each(releases)('release $version', (release) => {
  test.each(kinds)('every node serves all the data of a cluster that was %s', async (kind) => {
    using directory = temporaryDirectory();
    const target = { directory: directory.path, basePort };
    await provideData(release, kind, target);
    // This saves the seconds in which each node would initialise its empty server.
    if (fullArchives === null) await giveEmptyServers(directory.path, ['n1', 'n2', 'n3']);

    await using cluster = await BinraftCluster.start({
      ...target,
      isFirstStart: true,
      isPatient: true,
    });

    for (const { node, mysql, ports } of await cluster.settled()) {
      const ownServer = mysql.role === 'primary' ? ports.readWrite : ports.readOnly;
      await using app = await connectApp(cluster, ownServer);
      expect(await figuresOf(app), node).toEqual(release.figures[kind]);
    }
    const check = await runCommand(['check', '--admin', String(cluster.node('n1').adminPort)]);
    expect(check.status, check.output).toBe(0);
  });
});
