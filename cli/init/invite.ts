import { readFileSync } from 'node:fs';
import { aborted } from '../../base/aborted.ts';
import type { Clock } from '../../base/clock.ts';
import { scaledDeadline } from '../../base/deadline.ts';
import { OperationalError } from '../../base/errors.ts';
import { FatalError } from '../../base/fatal.ts';
import { addressText } from '../../base/host.ts';
import { peerPorts } from '../../node/admin/reach-route.ts';
import { configOf, configRefusal, validateNodeConfig } from '../../node/config/config.ts';
import type { MemberConfig, NodeConfig } from '../../node/config/config-schema.ts';
import { withCurrentMembers } from '../../node/config/members-file.ts';
import { ownMember } from '../../node/config/own-member.ts';
import { usualMember } from '../../node/member-book.ts';
import { checkPortsFree } from '../../node/ports.ts';
import { packageVersion } from '../../node/version.ts';
import { readCapacity } from '../doctor/host-facts.ts';
import { askDataSources } from '../doctor/member-facts.ts';
import { findPresentMySql } from '../find-mysql/locate-mysql.ts';
import {
  accountFiles,
  type HostSettings,
  laterSettings,
  otherAccountFile,
} from '../setup/host-settings.ts';
import { sizesFor } from '../setup/sizing.ts';
import { asTyped } from '../text/own-command.ts';
import type { Terminal } from '../text/terminal.ts';
import { PortGreeter } from './greeting.ts';
import { Invitation } from './invitation.ts';

const lifeMs = 60 * 60 * 1000;
const healthTimeoutMs = scaledDeadline(1500);

/**
 * `binraft invite`: prints the token that other hosts join with, and waits for them. Ends when all
 * of them have joined, or `signal` aborts. Rejects with INVITATION_OVER after an hour.
 */
export async function runInvite(
  options: {
    readonly configFile: string;
    /** The nodes to invite; empty invites all other members. */
    readonly names: readonly string[];
    /** Set if the named node is not a member yet. */
    readonly newcomer?: Newcomer;
    readonly port: number;
  },
  shell: { readonly terminal: Terminal; readonly clock: Clock },
  signal: AbortSignal,
): Promise<void> {
  const { configFile, names, newcomer, port } = options;
  const { terminal, clock } = shell;
  const { config, guests: wanted, settings } = planInvitation(configFile, names, newcomer);
  const guests = await withoutRunning(wanted, terminal);
  const self = ownMember(config);
  const missing = new Set(guests.map(({ id }) => id));
  const allJoined = Promise.withResolvers<void>();
  const mysqlVersion = await findPresentMySql(config.mysql.mysqld).then(
    (found) => found?.version ?? null,
    () => null,
  );
  const dataSources = await askDataSources(withCurrentMembers(config));
  const listen = config.listen.host;
  await checkPortsFree(listen, [{ port, purpose: 'invitations' }]);
  await using invitation = await Invitation.open(
    { host: listen, port },
    {
      guests,
      files: filesOf(config),
      welcome: () => ({
        self: self.id,
        settings,
        programVersion: packageVersion,
        mysqlVersion,
        dataSources,
        clockMs: clock.wallMs(),
        sizes: sizesFor(readCapacity(config.dataDirectory)),
      }),
      onSecretsSent: (id, address) =>
        terminal.line(
          `sent the cluster secret and the passwords to ${id}, requested from ${address}`,
        ),
      onJoined: (id) => {
        terminal.line(`${id} has joined`);
        missing.delete(id);
        if (missing.size === 0) allJoined.resolve();
      },
      onRefused: (address, reason) => terminal.line(`refused ${address}: ${reason}`),
    },
  );
  // If this host's node runs, it holds these ports and answers there itself.
  await using _greeter = await PortGreeter.open({ host: listen, ports: peerPorts(self) }, '').catch(
    () => null,
  );
  const text = invitation.textFor({ host: self.host, port });
  terminal.line(invitationText(guests, text));
  const over = new AbortController();
  const outcome = await Promise.race([
    allJoined.promise.then(() => 'joined' as const),
    aborted(signal).then(() => 'stopped' as const),
    clock.delay(lifeMs, { signal: over.signal }).then(() => 'over' as const),
  ]).finally(() => over.abort());
  const again = `\`${asTyped('binraft invite')}\` prints a new token`;
  if (outcome === 'over') {
    const message = `the join token expired after one hour: ${[...missing].join(', ')} did not join; ${again}`;
    throw new OperationalError('INVITATION_OVER', message);
  }
  if (outcome === 'stopped') terminal.line(`The join token is no longer valid; ${again}.`);
}

interface Newcomer {
  readonly host: string;
  readonly isWitness: boolean;
}

/** Chooses the invited members and their settings. Throws the FatalError CONFIG_INVALID. */
function planInvitation(
  configFile: string,
  names: readonly string[],
  newcomer: Newcomer | undefined,
): {
  readonly config: NodeConfig;
  readonly guests: readonly MemberConfig[];
  readonly settings: HostSettings;
} {
  const { input, config, faults } = validateNodeConfig(configFile);
  if (config === null) throw configRefusal(configFile, faults);
  if (config.membership === 'declared')
    throw configRefusal(configFile, [
      'membership: is "declared"; instead of an invitation, list the node in members, and copy this file and the secrets to its host',
    ]);
  const now = withCurrentMembers(config);
  const isSame = JSON.stringify(now.members) === JSON.stringify(config.members);
  if (newcomer === undefined) {
    const guests = guestsOf(
      {
        ...config,
        members: [...new Set([...now.members, ...(names.length > 0 ? config.members : [])])],
      },
      names,
    );
    return {
      config,
      guests,
      settings: isSame
        ? (input as HostSettings)
        : laterSettings(input as HostSettings, now, guests),
    };
  }
  const [id = ''] = names;
  if ([...now.members, ...config.members].some((member) => member.id === id))
    throw new FatalError(
      'CONFIG_INVALID',
      `${id} is or was a member: give a new name, or leave --host out`,
    );
  const guests = [usualMember(id, { host: newcomer.host, port: ownMember(config).raftPort })];
  const witnesses = [...now.witnesses, ...(newcomer.isWitness ? [id] : [])];
  const settings = laterSettings(input as HostSettings, { ...now, witnesses }, guests);
  configOf(settings, configFile);
  return { config, guests, settings };
}

/** A member whose node runs has its files already. FatalError CONFIG_INVALID if all of them run. */
async function withoutRunning(
  members: readonly MemberConfig[],
  terminal: Terminal,
): Promise<readonly MemberConfig[]> {
  const runs = await Promise.all(members.map(isRunning));
  const running = members.filter((_, at) => runs[at]).map(({ id }) => id);
  if (running.length === members.length) {
    const add = `${asTyped('binraft invite')} NAME --host HOST`;
    const message = `nobody can be invited: a node is already running on ${running.join(', ')}. To add a new member, run \`${add}\``;
    throw new FatalError('CONFIG_INVALID', message);
  }
  for (const id of running) terminal.line(`${id} is not invited, because its node is running.`);
  return members.filter((_, at) => !runs[at]);
}

/** Any HTTP answer counts. An open port does not: a port forwarder accepts for a stopped node. */
function isRunning({ host, adminPort }: MemberConfig): Promise<boolean> {
  const signal = AbortSignal.timeout(healthTimeoutMs);
  return fetch(`http://${addressText(host, adminPort)}/health`, { method: 'HEAD', signal }).then(
    () => true,
    () => false,
  );
}

function invitationText(guests: readonly MemberConfig[], text: string): string {
  const hosts = guests.map(({ id, host }) => (id === host ? id : `${id} (${host})`)).join(' and ');
  return [
    `Run this on ${hosts} within an hour:`,
    '',
    `  ${asTyped('binraft join')} ${text}`,
    '',
    'Keep the join token private, although only the hosts above can use it. Waiting …',
  ].join('\n');
}

/** The members with these names. Throws CONFIG_INVALID for a name that is not another member's. */
function guestsOf(config: NodeConfig, names: readonly string[]): readonly MemberConfig[] {
  const others = config.members.filter(({ id }) => id !== config.node);
  const ids = others.map(({ id }) => id);
  const wrong = names.filter((name) => !ids.includes(name));
  if (wrong.length === 0 && others.length > 0)
    return names.length === 0 ? others : others.filter(({ id }) => names.includes(id));
  const whom = ids.length === 0 ? 'nobody: it is the only member' : ids.join(', ');
  const message = `${config.node} can invite ${whom}${wrong.length === 0 ? '' : `, not ${wrong.join(', ')}`}`;
  throw new FatalError('CONFIG_INVALID', message);
}

/** The secret and password files, by the names that they get on the joining host. */
function filesOf({ accounts }: NodeConfig): ReadonlyMap<string, Buffer> {
  const { clusterSecretFile, app, administrator, binlog, others } = accounts;
  const paths = [
    [accountFiles.clusterSecret, clusterSecretFile],
    [accountFiles.app, app?.passwordFile],
    [accountFiles.administrator, administrator?.passwordFile],
    [accountFiles.binlog, binlog?.passwordFile],
    ...others.map(({ passwordFile }, index) => [otherAccountFile(index), passwordFile] as const),
  ] as const;
  return new Map(
    paths.flatMap(([name, path]) => (path === undefined ? [] : [[name, readFileSync(path)]])),
  );
}
