import { randomBytes, randomUUID } from 'node:crypto';
import { dirname, join } from 'node:path';
import type { Clock } from '../../base/clock.ts';
import { OperationalError } from '../../base/errors.ts';
import { FatalError } from '../../base/fatal.ts';
import { allOwnAddresses } from '../../base/own-addresses.ts';
import { configOf } from '../../node/config/config.ts';
import { examineHost } from '../doctor/doctor.ts';
import { isFailed, renderFindings } from '../doctor/finding.ts';
import { readCapacity } from '../doctor/host-facts.ts';
import { resolveHost } from '../doctor/member-facts.ts';
import { checkNoHostFiles, writeHostFiles } from '../setup/host-files.ts';
import {
  accountFiles,
  dataDirectoryName,
  hostSettings,
  invitationPort,
  isOwnAddress,
  listenHostOf,
  withFirstSizes,
} from '../setup/host-settings.ts';
import { sizesFor, sizesForMemory, sizesText } from '../setup/sizing.ts';
import { asTyped } from '../text/own-command.ts';
import { shortPath } from '../text/shell-words.ts';
import type { Terminal } from '../text/terminal.ts';
import { runInvite } from './invite.ts';

const secretBytes = 24;
const mebibyte = 1024 * 1024;
const memoryMiBMin = 1024;

interface NewCluster {
  readonly hosts: readonly string[];
  readonly hasWitness?: boolean;
  /** The memory that each node may use, in place of what this host has. */
  readonly memoryMiB?: number | undefined;
}

/**
 * `binraft init`: writes the files of a new cluster's first host, and invites the others. Rejects
 * with CONFIG_INVALID for invalid hosts or existing files, and with HOST_UNFIT if a node could not
 * run here.
 */
export async function runInit(
  options: NewCluster & { readonly configFile: string },
  shell: { readonly terminal: Terminal; readonly clock: Clock },
  signal: AbortSignal,
): Promise<void> {
  const { configFile, hosts, memoryMiB } = options;
  const { terminal } = shell;
  checkHosts(hosts);
  checkNoHostFiles(configFile);
  const listenHost = await ownListenHost(hosts);
  const sizes = sizesFor({
    ...readCapacity(join(dirname(configFile), dataDirectoryName)),
    ...(memoryMiB !== undefined && { memoryBytes: chosenMemoryBytes(memoryMiB) }),
  });
  const plan = { ...options, clusterId: randomUUID(), self: 0, listenHost };
  const settings = withFirstSizes(hostSettings(plan), sizes);
  const config = configOf(settings, configFile);
  const findings = await examineHost(config, { ...shell, isRunning: false });
  terminal.line(`${renderFindings(findings, { colours: terminal.hasColours })}\n`);
  if (isFailed(findings)) throw hostUnfitError();
  writeHostFiles(configFile, settings, newSecrets());
  terminal.line(`Wrote ${shortPath(configFile)}, with secrets and passwords beside it.`);
  if (hosts.length > 1)
    await runInvite({ configFile, names: [], port: invitationPort }, shell, signal);
  if (!signal.aborted) terminal.line(`Start the node of each host: ${asTyped('binraft node')}`);
}

/**
 * `binraft init --into`: writes the files of all hosts at once, each into its own directory, for a
 * provisioning tool to distribute. No host is checked, and only `memoryMiB` gives their size.
 */
export function runInitInto(
  { directory, hosts, hasWitness = false, memoryMiB }: NewCluster & { readonly directory: string },
  terminal: Pick<Terminal, 'line'>,
): void {
  checkHosts(hosts);
  const clusterId = randomUUID();
  const secrets = newSecrets();
  const sizes = memoryMiB === undefined ? null : sizesForMemory(chosenMemoryBytes(memoryMiB));
  const plans = hosts.map((host, self) => {
    const configFile = join(directory, `n${self + 1}`, 'node.yaml');
    checkNoHostFiles(configFile);
    const unsized = hostSettings({
      clusterId,
      hosts,
      self,
      hasWitness,
      listenHost: listenHostOf(host, [], [host]),
    });
    const settings = sizes === null ? unsized : withFirstSizes(unsized, sizes);
    configOf(settings, configFile);
    return { configFile, settings };
  });
  for (const { configFile, settings } of plans) {
    writeHostFiles(configFile, settings, secrets);
    terminal.line(`Wrote ${shortPath(configFile)}, with secrets and passwords beside it.`);
  }
  terminal.line(
    sizes === null
      ? 'The nodes have small default sizes. Give --memory, or run `binraft doctor` on each host.'
      : sizesText(sizes),
  );
}

/** Throws CONFIG_INVALID for a loopback address in a cluster of several hosts. */
function checkHosts(hosts: readonly string[]): void {
  const wrong = hosts.find((host) => /^(?:127\.[\d.]+|::1|localhost)$/.test(host));
  if (wrong === undefined || hosts.length === 1) return;
  const message = `${wrong} is a loopback address, which other hosts cannot reach: give this host's network address. \`binraft up\` runs a cluster on one machine`;
  throw new FatalError('CONFIG_INVALID', message);
}

/** Throws CONFIG_INVALID for an amount in which no node runs, such as one that was meant in GiB. */
function chosenMemoryBytes(memoryMiB: number): number {
  if (memoryMiB >= memoryMiBMin) return memoryMiB * mebibyte;
  const message = `--memory ${memoryMiB} is too small: it counts MiB, and a node needs at least ${memoryMiBMin}`;
  throw new FatalError('CONFIG_INVALID', message);
}

/** The cluster secret, and a password for each account. */
function newSecrets(): ReadonlyMap<string, Buffer> {
  return new Map(
    Object.values(accountFiles).map((name) => {
      const secret = randomBytes(secretBytes).toString('base64url');
      return [name, Buffer.from(`${secret}\n`)] as const;
    }),
  );
}

/** The error for a host that failed a check, before any file was written. */
export function hostUnfitError(): OperationalError {
  const message =
    'a node cannot run on this host until the failed checks are fixed; nothing was changed';
  return new OperationalError('HOST_UNFIT', message);
}

/** The address to listen on. Throws CONFIG_INVALID if this host is listed, but not first. */
async function ownListenHost(hosts: readonly string[]): Promise<string> {
  const own = allOwnAddresses();
  const resolved = await Promise.all(hosts.map(resolveHost));
  const addressLists = resolved.map((one) => ('fault' in one ? [] : one.addresses));
  const isHere = addressLists.map((addresses) =>
    addresses.some((address) => isOwnAddress(address, own)),
  );
  const [first = '', ...others] = hosts;
  if (isHere[0] !== true && isHere.includes(true)) {
    const here = others[isHere.indexOf(true) - 1];
    const message = `the first address must be the address of this host, but this host is ${here}, not ${first}`;
    throw new FatalError('CONFIG_INVALID', message);
  }
  return listenHostOf(first, addressLists[0] ?? [], own);
}
