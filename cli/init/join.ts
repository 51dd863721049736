import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { connect, type TLSSocket } from 'node:tls';
import type { z } from 'zod';
import type { Clock } from '../../base/clock.ts';
import { scaledDeadline } from '../../base/deadline.ts';
import { codeOf, messageOf, OperationalError } from '../../base/errors.ts';
import { addressText } from '../../base/host.ts';
import { allOwnAddresses } from '../../base/own-addresses.ts';
import { dialPeer, peerPorts } from '../../node/admin/reach-route.ts';
import { configOf } from '../../node/config/config.ts';
import type { MemberConfig, NodeConfig } from '../../node/config/config-schema.ts';
import { isWitness, ownMember } from '../../node/config/own-member.ts';
import { packageVersion } from '../../node/version.ts';
import { examineHost } from '../doctor/doctor.ts';
import { evaluateDataSources, evaluateMember } from '../doctor/evaluate-members.ts';
import { type Finding, isFailed, renderFindings } from '../doctor/finding.ts';
import { readCapacity } from '../doctor/host-facts.ts';
import { resolveHost } from '../doctor/member-facts.ts';
import { findPresentMySql } from '../find-mysql/locate-mysql.ts';
import { checkNoHostFiles, writeHostFiles } from '../setup/host-files.ts';
import {
  type HostSettings,
  isOwnAddress,
  joinedSettings,
  listenHostOf,
  resizedSettings,
} from '../setup/host-settings.ts';
import { sizesFor } from '../setup/sizing.ts';
import { asTyped } from '../text/own-command.ts';
import { shortPath } from '../text/shell-words.ts';
import type { Terminal } from '../text/terminal.ts';
import { PortGreeter } from './greeting.ts';
import { hostUnfitError } from './init.ts';
import { fingerprintOf } from './invitation.ts';
import {
  type FilesMessage,
  filesMessage,
  MessageLine,
  RefusedError,
  settingsMessage,
} from './invitation-messages.ts';
import { type InvitationText, readInvitation } from './invitation-text.ts';

type Welcome = z.infer<typeof settingsMessage>;

export interface JoinOptions {
  readonly configFile: string;
  readonly text: string;
  /** The node to join as; null chooses the member that has an address of this machine. */
  readonly node: string | null;
}

const connectTimeoutMs = scaledDeadline(10_000);
/** The other side dials the ports of this host meanwhile. */
const messageTimeoutMs = scaledDeadline(60_000);

/**
 * `binraft join`: gets the files of this host's node from the host that invites. Nothing is written
 * unless both hosts reach each other at every port, and a node can run here.
 */
export async function runJoin(
  options: JoinOptions,
  shell: { readonly terminal: Terminal; readonly clock: Clock },
): Promise<void> {
  const { configFile } = options;
  const { terminal, clock } = shell;
  const invitation = readInvitation(options.text);
  checkNoHostFiles(configFile);
  const socket = await connectTo(invitation);
  try {
    const line = new MessageLine(socket, messageTimeoutMs);
    line.send({ key: invitation.key.toString('base64url') });
    const welcome = await line.receive(settingsMessage);
    const clockAheadMs = welcome.clockMs - clock.wallMs();
    const settings = await settingsOfThisHost(welcome, options);
    const config = configOf(settings, configFile);
    const findings = [...(await examineHost(config, { clock, isRunning: false }))];
    findings.push(...(await checkDataSources(config, welcome)));
    const answer = isFailed(findings) ? null : await claim(line, config, welcome);
    if (answer !== null) {
      const seen = { ...welcome, ...answer, clockAheadMs };
      findings.push(...(await checkInviter(memberOf(config, welcome.self), seen, config)));
    }
    terminal.line(`${renderFindings(findings, { colours: terminal.hasColours })}\n`);
    const files = answer?.files ?? null;
    if (files === null || isFailed(findings)) throw hostUnfitError();
    const contents = Object.entries(files).map(
      ([name, content]) => [name, Buffer.from(content, 'base64')] as const,
    );
    writeHostFiles(configFile, settings, new Map(contents));
    line.send({ written: true });
    terminal.line(
      `This host is ${config.node}. Wrote ${shortPath(configFile)}, with secrets and passwords beside it.\n` +
        `Start its node: ${asTyped('binraft node')}`,
    );
  } catch (thrown) {
    if (!(thrown instanceof RefusedError)) throw thrown;
    throw new OperationalError('INVITATION_REFUSED', `the other host says: ${thrown.message}`);
  } finally {
    socket.end();
  }
}

/** Rejects with INVITATION_UNREACHABLE or INVITATION_OVER. */
async function connectTo({ host, port, fingerprint }: InvitationText): Promise<TLSSocket> {
  // The certificate is self-signed, so it is verified by the fingerprint in the token.
  const socket = connect({ host, port, rejectUnauthorized: false });
  let wasConnected = false;
  socket.once('connect', () => {
    wasConnected = true;
  });
  try {
    await once(socket, 'secureConnect', { signal: AbortSignal.timeout(connectTimeoutMs) });
    socket.on('error', () => undefined);
    const shown = socket.getPeerX509Certificate();
    if (shown !== undefined && fingerprintOf(shown.raw).equals(fingerprint)) return socket;
    throw new Error('the join token is from an earlier invitation');
  } catch (cause) {
    socket.on('error', () => undefined).destroy();
    throw connectionError({ host, port, wasConnected }, cause);
  }
}

/** Only a host that answers can show that the invitation is over. */
function connectionError(
  {
    host,
    port,
    wasConnected,
  }: Pick<InvitationText, 'host' | 'port'> & { readonly wasConnected: boolean },
  cause: unknown,
): OperationalError {
  const address = addressText(host, port);
  const reason =
    codeOf(cause) === 'ABORT_ERR' ? `no answer in ${connectTimeoutMs / 1000} s` : messageOf(cause);
  if (!wasConnected && codeOf(cause) !== 'ECONNREFUSED') {
    const message = `the inviting host cannot be reached at ${address}: ${reason}. Check its address, and that firewalls let TCP port ${port} pass. Then run this command again`;
    return new OperationalError('INVITATION_UNREACHABLE', message, { cause, retryable: true });
  }
  const firewall = wasConnected
    ? ''
    : `. If that command is still running, a firewall rejects port ${port}`;
  const message = `no invitation is open at ${address}: ${reason}. A join token expires after one hour, or when the command that printed it exits: run \`${asTyped('binraft invite')}\` there for a new one${firewall}`;
  return new OperationalError('INVITATION_OVER', message, { cause });
}

async function settingsOfThisHost(
  welcome: Welcome,
  { configFile, node }: JoinOptions,
): Promise<HostSettings> {
  const there = configOf(welcome.settings, configFile);
  const own = allOwnAddresses();
  const members = await Promise.all(
    there.members.map(async (member) => {
      const resolved = await resolveHost(member.host);
      return { member, addresses: 'fault' in resolved ? [] : resolved.addresses };
    }),
  );
  const id = node ?? memberHere(members, { own, inviter: welcome.self });
  const found = members.find(({ member }) => member.id === id);
  if (found === undefined) throw unknownMemberError(`${id} is not a member`, there.members);
  const listenHost = listenHostOf(found.member.host, found.addresses, own);
  const lacksStaging = there.snapshots.directory !== null && !existsSync(there.snapshots.directory);
  const settings = joinedSettings(welcome.settings, { node: id, listenHost, lacksStaging });
  const capacity = readCapacity(configOf(settings, configFile).dataDirectory);
  const { diskBytes } = capacity;
  return resizedSettings(settings, { there: welcome.sizes, here: sizesFor(capacity), diskBytes });
}

/** The one member that has an address of this machine. Pure. */
export function memberHere(
  members: readonly { readonly member: MemberConfig; readonly addresses: readonly string[] }[],
  { own, inviter }: { readonly own: readonly string[]; readonly inviter: string },
): string {
  const here = members
    .filter(({ addresses }) => addresses.some((address) => isOwnAddress(address, own)))
    .map(({ member }) => member.id);
  const [id] = here;
  const all = members.map(({ member }) => member);
  if (id === inviter && here.length === 1)
    throw unknownMemberError(
      `this is the inviting host ${inviter}: run this command on the other hosts`,
      all,
    );
  if (id === undefined) throw unknownMemberError('no member has an address of this machine', all);
  if (here.length > 1)
    throw unknownMemberError(`${here.join(' and ')} have an address of this machine`, all);
  return id;
}

function unknownMemberError(what: string, members: readonly MemberConfig[]): OperationalError {
  const list = members.map(({ id, host }) => `${id} is ${host}`).join(', ');
  const message = `${what}; ${list}. Behind NAT, name this host's node with --node`;
  return new OperationalError('INVITATION_REFUSED', message);
}

async function checkDataSources(
  config: NodeConfig,
  { dataSources }: Welcome,
): Promise<readonly Finding[]> {
  if (dataSources === undefined || isWitness(config)) return [];
  // `examineHost` reports a server that cannot be used.
  return await findPresentMySql(config.mysql.mysqld).then(
    (own) => evaluateDataSources(own?.version ?? null, dataSources),
    () => [],
  );
}

/** Answers the challenge on the node's ports while the inviting host connects to them. */
async function claim(
  line: MessageLine,
  config: NodeConfig,
  { challenge: greeting }: Welcome,
): Promise<FilesMessage> {
  const ports = peerPorts(ownMember(config));
  await using _greeter = await PortGreeter.open({ host: config.listen.host, ports }, greeting);
  line.send({ node: config.node, greeting });
  return await line.receive(filesMessage);
}

async function checkInviter(
  inviter: MemberConfig,
  seen: Welcome & FilesMessage & { readonly clockAheadMs: number },
  config: NodeConfig,
): Promise<readonly Finding[]> {
  const own = await findPresentMySql(config.mysql.mysqld);
  const facts = {
    id: inviter.id,
    resolved: await resolveHost(inviter.host),
    there: await dialPeer(inviter),
    said: { ...seen, here: seen.ports },
  };
  const versions = { programVersion: packageVersion, mysqlVersion: own?.version ?? null };
  return evaluateMember(facts, { ...versions, isRunning: true });
}

function memberOf({ members }: NodeConfig, wanted: string): MemberConfig {
  const found = members.find(({ id }) => id === wanted);
  if (found === undefined) throw unknownMemberError(`${wanted} is not a member`, members);
  return found;
}
