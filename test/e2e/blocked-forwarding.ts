import { messageOf } from '../../base/errors.ts';
import { defaultBasePort, localPorts } from '../../cli/setup/local-cluster.ts';
import { summarize } from '../../node/cluster/status/cluster-summary.ts';
import { connectApp } from '../support/app-connection.ts';
import { BinraftCluster } from '../support/binraft-cluster.ts';
import { eventually } from '../support/eventually.ts';
import { dropPackets } from '../support/firewall.ts';

// Runs in an isolated network, where a firewall drops new connections to the forwarding port of
// the primary, n1. Prints as JSON what clients and operators see, and waits for the recovery.

await using cluster = await BinraftCluster.start({
  basePort: defaultBasePort,
  isPatient: true,
  settings: 'proxy: { failoverWaitMs: 10000 }',
});
await cluster.settled();
await cluster.transfer('n1');
await cluster.settled();
const { readWritePort } = cluster.node('n2');
await using open = await connectApp(cluster, readWritePort);
const port = localPorts(defaultBasePort, 1).forwardReadWrite;

const firewall = dropPackets(`tcp dport ${port} tcp flags syn`);
await untilFollowersAnswer(503);
const blocked = {
  primary: await ready('n1'),
  replica: await ready('n2', '?role=replica'),
  problems: await linkProblems(),
  login: await connectApp(cluster, readWritePort).then(String, messageOf),
};
await open.query('DO 1');
firewall[Symbol.dispose]();
await untilFollowersAnswer(200);
process.stdout.write(JSON.stringify({ ...blocked, laterProblems: await linkProblems() }));

async function ready(id: string, query = ''): Promise<number> {
  return (await fetch(`http://127.0.0.1:${cluster.node(id).adminPort}/ready${query}`)).status;
}

async function untilFollowersAnswer(status: number): Promise<void> {
  for (const id of ['n2', 'n3'])
    await eventually(async () => (await ready(id)) === status || null, `${id} answers ${status}`);
}

async function linkProblems(): Promise<readonly string[]> {
  const { problems } = summarize(await cluster.status(), Date.now());
  return problems.filter(({ code }) => code === 'link-cut').map(({ text }) => text);
}
