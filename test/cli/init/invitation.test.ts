import { once } from 'node:events';
import { connect, type TLSSocket } from 'node:tls';
import { afterEach, beforeEach, expect, test } from 'vitest';
import type { z } from 'zod';
import { PortGreeter } from '../../../cli/init/greeting.ts';
import { fingerprintOf, Invitation } from '../../../cli/init/invitation.ts';
import {
  filesMessage,
  MessageLine,
  settingsMessage,
} from '../../../cli/init/invitation-messages.ts';
import {
  type InvitationText,
  readInvitation,
  writeInvitation,
} from '../../../cli/init/invitation-text.ts';
import { peerPorts } from '../../../node/admin/reach-route.ts';
import type { MemberConfig } from '../../../node/config/config-schema.ts';
import { until } from '../../support/eventually.ts';
import { lowPorts } from '../../support/low-port.ts';

// Two hosts on loopback. The joining host follows the protocol of `binraft join`, or deviates.

const host = '127.0.0.1';
const welcome: Omit<z.infer<typeof settingsMessage>, 'challenge'> = {
  self: 'n1',
  settings: { clusterId: 'shop-2026' },
  programVersion: '1.2.3',
  mysqlVersion: null,
  clockMs: 7,
  sizes: { bufferPoolMiB: 128, redoLogMiB: 100, sessionsMax: 100 },
};
let invitation: Invitation;
let guest: MemberConfig;
let invited: InvitationText;
let sent: string[];
let joined: string[];
let refused: string[];
const sockets: TLSSocket[] = [];

beforeEach(async () => {
  const [port = 0, raftPort = 0, adminPort = 0, readWrite = 0, readOnly = 0] = await lowPorts(5);
  const forward = { forwardReadWritePort: readWrite, forwardReadOnlyPort: readOnly };
  guest = { id: 'n2', host, raftPort, adminPort, ...forward };
  sent = [];
  joined = [];
  refused = [];
  invitation = await Invitation.open(
    { host, port },
    {
      guests: [guest],
      welcome: () => welcome,
      files: new Map([['cluster.secret', Buffer.from('secret\n')]]),
      onSecretsSent: (id, address) => sent.push(`${id} ${address}`),
      onJoined: (id) => joined.push(id),
      onRefused: (_address, reason) => refused.push(reason),
    },
  );
  invited = readInvitation(invitation.textFor({ host, port }));
});

afterEach(async () => {
  for (const socket of sockets.splice(0)) socket.destroy();
  await invitation[Symbol.asyncDispose]();
});

async function call(key: Buffer = invited.key): Promise<MessageLine> {
  const socket = connect({ host, port: invited.port, rejectUnauthorized: false });
  sockets.push(socket);
  await once(socket, 'secureConnect');
  const shown = socket.getPeerX509Certificate()?.raw ?? Buffer.of();
  expect(fingerprintOf(shown)).toEqual(invited.fingerprint);
  const line = new MessageLine(socket, 60_000);
  line.send({ key: key.toString('base64url') });
  return line;
}

test('the host of a member gets the secrets, once', async () => {
  const line = await call();
  const { challenge = '', ...received } = await line.receive(settingsMessage);
  expect(received).toEqual(welcome);
  await using _greeter = await PortGreeter.open({ host, ports: peerPorts(guest) }, challenge);
  line.send({ node: 'n2', greeting: challenge });
  expect(await line.receive(filesMessage)).toEqual({
    ports: peerPorts(guest).map((port) => ({ port, kind: 'open', reason: '' })),
    files: { 'cluster.secret': Buffer.from('secret\n').toString('base64') },
  });
  expect(sent).toEqual([`n2 ${host}`]);
  expect(joined).toEqual([]);
  line.send({ written: true });
  await until(() => joined.length > 0, 'the host has joined');
  expect(joined).toEqual(['n2']);

  const again = await call();
  await again.receive(settingsMessage);
  again.send({ node: 'n2', greeting: 'it is me' });
  await expect(again.receive(filesMessage)).rejects.toThrow('n2 has joined already');
});

test("a host that is not at the member's address gets no secret, even with a valid token", async () => {
  const line = await call();
  const { challenge } = await line.receive(settingsMessage);
  const [closed = 0, ...ports] = peerPorts(guest);
  await using _other = await PortGreeter.open({ host, ports }, 'somebody else');
  line.send({ node: 'n2', greeting: challenge });
  const answer = await line.receive(filesMessage);
  expect(answer.files).toBeNull();
  expect(answer.ports.map(({ kind }) => kind)).toEqual(['closed', 'closed', 'closed', 'closed']);
  expect(answer.ports[0]).toMatchObject({
    port: closed,
    reason: expect.stringContaining('ECONNREFUSED'),
  });
  expect(answer.ports[1]).toMatchObject({ reason: 'another program answers there' });
  await until(() => refused.length > 0, 'it is told');
  expect(refused).toEqual([`n2 is not reachable at ${host}`]);
  expect(joined).toEqual([]);
});

test.each(['', 'what the ports say anyway'])(
  'a guest cannot choose the greeting, and a silent port matches none: "%s"',
  async (greeting) => {
    await using _member = await PortGreeter.open({ host, ports: peerPorts(guest) }, greeting);
    const choosing = await call();
    await choosing.receive(settingsMessage);
    choosing.send({ node: 'n2', greeting });
    await expect(choosing.receive(filesMessage)).rejects.toThrow('challenge was not repeated');

    const repeating = await call();
    const { challenge } = await repeating.receive(settingsMessage);
    repeating.send({ node: 'n2', greeting: challenge });
    expect((await repeating.receive(filesMessage)).files).toBeNull();
    expect(sent).toEqual([]);
  },
);

test('a guest gets no secret while another host answers its own challenge', async () => {
  const [member, stranger] = [await call(), await call()];
  const { challenge = '' } = await member.receive(settingsMessage);
  await using _greeter = await PortGreeter.open({ host, ports: peerPorts(guest) }, challenge);
  stranger.send({ node: 'n2', greeting: (await stranger.receive(settingsMessage)).challenge });
  expect((await stranger.receive(filesMessage)).files).toBeNull();
  expect(sent).toEqual([]);
});

test('nothing is sent without the key, and only invited members can join', async () => {
  const stranger = await call(Buffer.alloc(16));
  await expect(stranger.receive(settingsMessage)).rejects.toThrow('earlier invitation');
  const other = await call();
  await other.receive(settingsMessage);
  other.send({ node: 'n1', greeting: 'it is me' });
  await expect(other.receive(filesMessage)).rejects.toThrow('n1 is not invited');
});

test('an incomplete join token is detected', () => {
  const text = writeInvitation({ ...invited, host: 'fd00::1' });
  expect(text).toMatch(/^[A-Za-z0-9][\w-]+$/);
  expect(readInvitation(` ${text}\n`)).toEqual({ ...invited, host: 'fd00::1' });
  for (const wrong of ['', 'join', text.slice(1), text.slice(0, -1), `${text}AAAA`])
    expect(() => readInvitation(wrong)).toThrow('join token is incomplete');
});
