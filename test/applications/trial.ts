import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { standardOutput as terminal } from '../../cli/shell/standard-streams.ts';
import { BinraftCluster } from '../support/binraft-cluster.ts';
import { eventually } from '../support/eventually.ts';
import { allNodesBack, strikeLeader } from '../support/strike-leader.ts';
import type { Installation } from './application.ts';
import { chosenApplications } from './applications.ts';
import { isInNamespace } from './namespace.ts';
import { User } from './user.ts';

// The program that run.ts starts inside the namespace. The applications connect to n1.

const binraft = join(import.meta.dirname, '../../cli/main.ts');
const errorsShownMax = 3;
const repairEvent = /"event":"(?:server-condemned|reseed-wanted)"/;
/** Applying or comparing the 130,000 rows of Zabbix can take minutes on a slow machine. */
const slowStepMsMax = 600_000;
const writesBetweenEvents = 5;
/** The primary leaves n1, returns, leaves again, and moves between the two other nodes. */
const switchoverTargets = ['n2', 'n1', 'n3', 'n2'];

assert(isInNamespace, 'this program writes to /etc; start it with npm run test:applications');
await main(process.argv.slice(2));
// The servers of the applications end with the namespace.
process.exit(0);

async function main(names: readonly string[]): Promise<void> {
  await using cluster = await BinraftCluster.start({ basePort: 7100, isPatient: true });
  if ((await cluster.leader()).node !== 'n1') await switchOver(cluster, 'n1');
  const users = await install(cluster, names);
  await keepWorking(users, 'after the installation');

  for (const target of switchoverTargets) {
    await switchOver(cluster, target);
    await keepWorking(users, `after a switchover to ${target}`);
  }
  const errorsBeforeKill = users.flatMap((user) => user.errors());

  await strikeLeader(cluster, 'both');
  await keepWorking(users, 'after a leader kill');
  await allNodesBack(cluster);
  assert.deepEqual((await Promise.all(users.map((user) => user.stop()))).flat(), []);
  terminal.line('no acknowledged write is lost');

  await compareNodes(cluster);
  assert.deepEqual(errorsBeforeKill, []);
}

async function compareNodes(cluster: BinraftCluster): Promise<void> {
  await cluster.caughtUp(slowStepMsMax);
  const check = [binraft, 'check', '--admin', String(cluster.node('n1').adminPort)];
  const { stdout } = await promisify(execFile)(process.execPath, check, { timeout: slowStepMsMax });
  terminal.line(stdout.trimEnd());
  // A repair would also end with equal nodes.
  const events = cluster.nodes.flatMap(({ id }) => cluster.logOf(id));
  assert.deepEqual(
    events.filter((event) => repairEvent.test(JSON.stringify(event))),
    [],
  );
}

async function install(cluster: BinraftCluster, names: readonly string[]): Promise<User[]> {
  const administrator = {
    port: cluster.node('n1').readWritePort,
    user: 'administrator',
    password: readFileSync(join(cluster.directory, 'administrator.password'), 'utf8').trim(),
  };
  const installations = new Map<string, Installation>();
  for (const application of chosenApplications(names)) {
    installations.set(application.name, await application.install(administrator));
    terminal.line(`${application.name} is installed`);
  }
  await cluster.caughtUp(slowStepMsMax);
  return [...installations].map(([name, installation]) => new User(name, installation));
}

/** On a slow machine the target can be too far behind for a moment, and is refused. */
async function switchOver(cluster: BinraftCluster, target: string): Promise<void> {
  await eventually(
    async () => {
      const { outcome, reason } = await cluster.transfer(target);
      if (outcome === 'handed-over') return true;
      assert.equal(outcome, 'refused', reason);
      terminal.line(reason);
      return null;
    },
    `${target} takes over`,
    slowStepMsMax,
  );
}

/** Waits for more writes of every user, and prints their totals. */
async function keepWorking(users: readonly User[], when: string): Promise<void> {
  await Promise.all(users.map((user) => user.writes(writesBetweenEvents)));
  const totals = users.map(
    (user) => `${user.name} ${user.acknowledged.length} writes, ${user.errors().length} errors`,
  );
  terminal.line(`${when}: ${totals.join('; ')}`);
  for (const user of users)
    for (const error of user.errors().slice(-errorsShownMax))
      terminal.line(`  ${user.name}: ${error}`);
}
