import { readFileSync } from 'node:fs';
import { OperationalError } from '../../base/errors.ts';
import { hostResolver } from '../../base/host-resolver.ts';
import { isLoopbackAddress, plainAddress } from '../../base/ip-address.ts';
import { allOwnAddresses } from '../../base/own-addresses.ts';
import type { NodeFiles } from '../../node/cluster/status/node-files.ts';
import { validateNodeConfig } from '../../node/config/config.ts';
import { environment } from '../../node/config/environment.ts';
import { findConfigFile } from '../../node/config/own-node.ts';
import { dataPath } from '../../node/directory/layout.ts';

// Decides whether a node may be sent a password. Every login of a command asks `trustedNode`.

/** How to reach a node that may be sent a password. */
export interface TrustedNode {
  /** Connect to this. A name of this machine is replaced, because DNS may change its answer. */
  readonly host: string;
  /** The CA certificates, as PEM, that must verify the node. Null only on this machine. */
  readonly authority: string | null;
}

/** A node on this machine knows the CA of the others, also if its `node.yaml` is unusual. */
let localFiles: NodeFiles | undefined;

/** `given` is the content of `--ca-file`. Rejects with NODE_UNVERIFIED. */
export async function trustedNode(
  host: string,
  given: string | null | undefined,
): Promise<TrustedNode> {
  if (typeof given === 'string') return { host, authority: given };
  const own = await ownAddressOf(host);
  if (own !== null) return { host: own, authority: null };
  const authority = knownAuthorities();
  if (authority === '') throw unverified(host);
  return { host, authority };
}

/** Takes the files that a node has reported. They count only if it runs on this machine. */
export async function learnNodeFiles(host: string, files: NodeFiles | undefined): Promise<void> {
  if (files !== undefined && (await ownAddressOf(host)) !== null) localFiles = files;
}

/** The address of this machine that `host` stands for; null if it is another host. */
export async function ownAddressOf(host: string): Promise<string | null> {
  const addresses = (await hostResolver.resolve(host)).addresses.map(({ address }) => address);
  const own = ['0.0.0.0', '::', ...allOwnAddresses()];
  const found = addresses.filter(
    (address) => isLoopbackAddress(address) || own.includes(plainAddress(address)),
  );
  const [first] = found;
  if (first === undefined || first !== addresses[0]) return null;
  if (host === 'localhost' && found.length === addresses.length) return host;
  return found.find((address) => !address.includes(':')) ?? first;
}

/** Reads the files each time, because a new cluster secret brings a new CA. */
function knownAuthorities(): string {
  const paths = [
    environment.caFile,
    localFiles && dataPath(localFiles.data, 'authority'),
    ...[localFiles?.config ?? null, findConfigFile()].map(authorityPathOf),
  ];
  return [...new Set(paths)].flatMap(contentOf).join('\n');
}

/** A certificate of the user's own is followed by the CAs that lead to its root. */
function authorityPathOf(configFile: string | null): string | undefined {
  try {
    const config = configFile === null ? null : validateNodeConfig(configFile).config;
    if (config === null) return undefined;
    return config.tls?.certificateFile ?? dataPath(config.dataDirectory, 'authority');
  } catch {
    return undefined;
  }
}

function contentOf(path: string | undefined): readonly string[] {
  try {
    return path === undefined ? [] : [readFileSync(path, 'utf8')];
  } catch {
    return [];
  }
}

function unverified(host: string): OperationalError {
  const { caFile } = environment;
  const command = `binraft ${process.argv[2] ?? 'COMMAND'} ... --ca-file ca.pem`;
  const variable =
    caFile === undefined
      ? 'or set BINRAFT_CA_FILE to its path'
      : `or correct BINRAFT_CA_FILE: ${caFile} cannot be read`;
  const message = `${host} is another host, and gets no password unless a CA verifies it. Copy ca.pem from a node's data directory, and run \`${command}\`, ${variable}`;
  return new OperationalError('NODE_UNVERIFIED', message);
}
