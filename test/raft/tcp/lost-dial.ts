import { eventually } from '../../support/eventually.ts';
import { dropPackets } from '../../support/firewall.ts';
import { n1, n2 } from '../shell-fakes.ts';
import { openTransport } from './open-transport.ts';

// A program of `own-network.ts`. A peer restarts, and the first dial after that gets no answer.

const listen = { host: '127.0.0.1', port: 7204 };
const states: string[] = [];
const peer = await openTransport(n2, { listen, peers: [] });
const dialler = await openTransport(
  n1,
  { peers: [{ id: n2, ...listen }], limits: { handshakeTimeoutMs: 600_000 } },
  { onMessage: () => undefined, onPeer: (_peer, state) => states.push(state) },
);
await eventually(async () => states.length === 1 || null, 'the link is up');

// The meter has room for one source port, and matches no other.
const firstDial = 'meter first size 1 { tcp sport limit rate 1000/second }';
using _ = dropPackets(`tcp dport ${listen.port} tcp flags == syn ${firstDial}`);
await peer.close();
const restarted = await openTransport(n2, { listen, peers: [] });
await eventually(async () => states.length === 3 || null, 'the link is up again');

process.stdout.write(JSON.stringify(states));
await Promise.all([dialler.close(), restarted.close()]);
