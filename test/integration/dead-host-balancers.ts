import { execFileSync, spawn } from 'node:child_process';
import { createSocket } from 'node:dgram';
import { chmodSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer as createHttpServer } from 'node:http';
import { connect, createServer, type Socket } from 'node:net';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { parse } from 'yaml';
import { codeBlock } from '../support/code-block.ts';
import { eventually } from '../support/eventually.ts';
import { dropPackets } from '../support/firewall.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';

// A program for `own-network.ts`: each shipped configuration of HAProxy stands before three fake
// nodes, of which the first falls silent. A fake passes every check without `absent`, greets with
// its address, and answers `query`. It knows no MySQL, and neither does HAProxy.

const deploy = new URL('../../deploy/', import.meta.url).pathname;
const hosts = ['10.0.0.1', '10.0.0.2', '10.0.0.3'];
const [deadHost = '', liveHost = ''] = hosts;
/** The host of an application, which dies as well. */
const deadClient = '10.0.0.9';
/** Twenty seconds, and the lateness of the kernel's timers. */
const patienceMs = 27_000;
const stack = new DisposableStack();
const directory = stack.use(temporaryDirectory()).path;
/** The fakes' ends of the sessions, by the name that their client has sent. */
const named = new Map<string, Socket>();

interface Way {
  readonly config: string;
  /** The `user` of its container. Without one, root starts HAProxy, as Debian's service does. */
  readonly user?: string;
}

function shippedWays(): Readonly<Record<string, Way>> {
  const manual = codeBlock('operating/production.md', 'backend ready');
  const compose = parse(readFileSync(`${deploy}compose.yaml`, 'utf8'), { merge: true });
  const template = ['template', 'db', `${deploy}chart`, '--show-only=templates/haproxy.yaml'];
  const chart = parse(execFileSync('helm', template, { encoding: 'utf8' }));
  const [sidecar] = parse(codeBlock('operating/kubernetes-install.md', 'haproxy')).initContainers;
  const { runAsUser, runAsGroup } = sidecar.securityContext;
  const [config, user] = [chart.data['haproxy.cfg'], `${runAsUser}:${runAsGroup}`];
  return {
    manual: { config: manual },
    backups: { config: manual.replaceAll(/^ +server n\d \S+:710[12] .*$/gm, '') },
    compose: {
      config: readFileSync(`${deploy}haproxy.cfg`, 'utf8'),
      user: compose.services.db.user,
    },
    chart: { config, user },
    chartBackups: { config: config.replaceAll('?role=', '?absent='), user },
  };
}

function startFakeNode(host: string): void {
  createHttpServer(({ url }, response) =>
    response.writeHead(url?.includes('?absent=') ? 503 : 200).end(),
  ).listen(7105, host);
  for (const port of [7101, 7102]) {
    createServer((socket) => {
      socket.on('error', () => undefined).write(host);
      socket.on('data', (data) => {
        if (String(data) === 'query') socket.write('answered');
        else named.set(String(data), socket);
      });
    }).listen(port, host);
  }
}

/** Gives `n1` and `db-0.…` the first address, and so on. */
function startNameServer(): void {
  const server = createSocket('udp4', (query, sender) => {
    const question = query.subarray(12, query.indexOf(0, 12) + 5);
    const [, ofCompose, ofChart] = /n(\d)|db-(\d)/.exec(question.toString('latin1')) ?? [];
    const host = hosts[ofCompose === undefined ? Number(ofChart) : Number(ofCompose) - 1] ?? '';
    const isForIpv4 = question.at(-3) === 1;
    const head = [...query.subarray(0, 2), 0x81, 0x80, 0, 1, 0, Number(isForIpv4), 0, 0, 0, 0];
    const record = [0xc0, 12, 0, 1, 0, 1, 0, 0, 0, 60, 0, 4, ...host.split('.').map(Number)];
    const answer = Buffer.from([...head, ...question, ...(isForIpv4 ? record : [])]);
    server.send(answer, sender.port, sender.address);
  });
  server.bind(53, '127.0.0.1');
}

/** The two ports become `port` and the next one. */
function startHaproxy({ config, user }: Way, port: number): number {
  const ports = [port, port + 1];
  const local = config
    .replaceAll(/(?<=^ +bind \S*:)\d+/gm, () => String(ports.shift()))
    .replace('parse-resolv-conf', 'nameserver fake 127.0.0.1:53');
  const path = join(directory, `${port}.cfg`);
  writeFileSync(path, `${local}\n`);
  chmodSync(directory, 0o755);
  chmodSync(path, 0o644);
  const [uid, gid] = user?.split(':').map(Number) ?? [];
  const child = spawn('haproxy', ['-db', '-n', '200', '-f', path], { stdio: 'ignore', uid, gid });
  stack.defer(() => void child.kill('SIGKILL'));
  return child.pid ?? 0;
}

/** Returns the session, and the node that greets it. */
async function open(port: number, localAddress = '127.0.0.1'): Promise<[Socket, string]> {
  const socket = connect({ host: '127.0.0.1', port, localAddress }).on('error', () => undefined);
  return [socket, await nextOf(socket)];
}

/** What arrives next: some text, `closed`, or `nothing` for too long. */
function nextOf(socket: Socket): Promise<string> {
  if (socket.destroyed) return Promise.resolve('closed');
  return new Promise((resolve) => {
    socket.once('data', (data) => resolve(String(data))).once('close', () => resolve('closed'));
    setTimeout(resolve, patienceMs, 'nothing');
  });
}

function sessionAt(host: string, port: number, localAddress?: string): Promise<Socket> {
  return eventually(async () => {
    const [socket, greeter] = await open(port, localAddress);
    if (greeter === host) return socket;
    socket.destroy();
    return null;
  }, `port ${port} leads to ${host}`);
}

/** Opens the sessions of one port. The result is to be called when the hosts have died. */
async function prepare(port: number): Promise<() => Promise<object>> {
  const waiting = await sessionAt(deadHost, port);
  const sending = await sessionAt(deadHost, port);
  const healthy = await sessionAt(liveHost, port);
  const orphan = await sessionAt(liveHost, port, deadClient);
  // This also acknowledges the greeting. Keepalive is off while data is under way.
  const name = `orphan of ${port}`;
  orphan.write(name);
  const atNode = await eventually(async () => named.get(name) ?? null, `${name} arrives`);
  return async () => {
    sending.write('query');
    const [waits, sends, ofDeadClient, ...greeters] = await Promise.all([
      nextOf(waiting),
      nextOf(sending),
      nextOf(atNode),
      ...hosts.map(async () => (await open(port))[1]),
    ]);
    await delay(Math.max(0, diedMs + patienceMs - performance.now()));
    healthy.write('query');
    const connects = greeters.every((greeter) => hosts.includes(greeter, 1));
    return { waits, sends, connects, silentQuery: await nextOf(healthy), ofDeadClient };
  };
}

let diedMs = 0;
try {
  hosts.forEach(startFakeNode);
  startNameServer();
  const ways = await Promise.all(
    Object.entries(shippedWays()).map(async ([name, way], at) => {
      const port = 3300 + 2 * at;
      const pid = startHaproxy(way, port);
      const ports = await Promise.all([prepare(port), prepare(port + 1)]);
      const isRoot = /^[UG]id:.*\b0\b/m.test(readFileSync(`/proc/${pid}/status`, 'utf8'));
      return { name, isRoot, ports };
    }),
  );
  for (const side of ['saddr', 'daddr']) dropPackets(`ip ${side} { ${deadHost}, ${deadClient} }`);
  diedMs = performance.now();
  const results = ways.map(async ({ name, isRoot, ports }) => {
    const [readWrite, readOnly] = await Promise.all(ports.map((observe) => observe()));
    return [name, { isRoot, readWrite, readOnly }];
  });
  process.stdout.write(JSON.stringify(Object.fromEntries(await Promise.all(results))));
} finally {
  stack.dispose();
}
process.exit(0);
