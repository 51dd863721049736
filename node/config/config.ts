import { createHash } from 'node:crypto';
import { readFileSync, statSync } from 'node:fs';
import { dirname, isAbsolute, resolve } from 'node:path';
import { parse as parseYaml, YAMLParseError } from 'yaml';
import { messageOf } from '../../base/errors.ts';
import { FatalError } from '../../base/fatal.ts';
import type { AppAccount } from '../../mysql-bridge/replication/server/app-account.ts';
import { type NodeConfig, nodeSchema } from './config-schema.ts';
import { environment } from './environment.ts';
import { memberIssues } from './member-issues.ts';
import { withCurrentMembers } from './members-file.ts';
import { readPassword } from './secret-files.ts';

// The only reader of configuration files.

/** One thing wrong with a configuration. */
export interface ConfigFault {
  readonly path: string;
  readonly was: string;
  readonly allowed: string;
}

/** All faults at once, or the configuration. Pure. */
export function parseNodeConfig(input: unknown): NodeConfig | readonly ConfigFault[] {
  const parsed = nodeSchema.safeParse(input, { reportInput: true });
  const issues = [...(parsed.error?.issues ?? []), ...memberIssues(input)];
  if (parsed.success && issues.length === 0) return parsed.data;
  return issues.map((issue) => ({
    path: issue.path.length === 0 ? '(root)' : issue.path.join('.'),
    was: shortJson(valueAt(input, issue.path)),
    allowed: issue.message,
  }));
}

/** What a `node.yaml` says, and each fault of its fields as a line. */
export interface JudgedConfig {
  readonly input: unknown;
  /** Null when there are faults. */
  readonly config: NodeConfig | null;
  readonly faults: readonly string[];
}

/** FatalError CONFIG_INVALID when the file cannot be read, or is no YAML. */
export function judgeNodeConfig(path: string): JudgedConfig {
  const { node, zone } = environment;
  const judged = judgeSettings(
    withDefaults(readYaml(path), { ...(node && { node }), ...(zone && { zone }) }),
    path,
  );
  if (judged.config?.membership !== 'declared') return judged;
  // Members that are no longer declared must run, and be reached, until they are removed.
  const config = withCurrentMembers(judged.config);
  const ids = config.members.map(({ id }) => id);
  if (ids.includes(config.node)) return { ...judged, config };
  const fault = `node: is "${config.node}"; must be one of the members: ${ids.join(', ')}`;
  return { ...judged, config: null, faults: [fault] };
}

/**
 * Reads a `node.yaml` with `membership: declared` for a caller that may have no name and no data
 * directory. `node` defaults to the first member. Throws FatalError CONFIG_INVALID.
 */
export function readDeclaration(path: string): NodeConfig {
  const input = readYaml(path);
  if (valueAt(input, ['membership']) !== 'declared')
    throw new FatalError('CONFIG_INVALID', `${path} does not have membership: declared`);
  const node = valueAt(input, ['members', 0, 'id']);
  return configOf(withDefaults(input, { node }), path);
}

/** A file that is not a mapping stays as it is, for the schema to refuse. */
function withDefaults(input: unknown, defaults: object): unknown {
  return typeof input === 'object' && input !== null && !Array.isArray(input)
    ? { ...defaults, ...input }
    : input;
}

/** Of a `node.yaml` that is about to be written there. FatalError CONFIG_INVALID. */
export function configOf(input: unknown, path: string): NodeConfig {
  const { config, faults } = judgeSettings(input, path);
  if (config === null) throw configRefusal(path, faults);
  return config;
}

function judgeSettings(input: unknown, path: string): JudgedConfig {
  const config = parseNodeConfig(input);
  if (!isFaults(config)) return { input, config: withAbsolutePaths(config, path), faults: [] };
  const faults = config.map((fault) => `${fault.path}: is ${fault.was}; ${fault.allowed}`);
  return { input, config: null, faults };
}

/**
 * Reads `node.yaml`. FatalError CONFIG_INVALID lists every fault with its path, its value and what
 * is allowed.
 */
export function readNodeConfig(path: string): NodeConfig {
  const { config, faults } = judgeNodeConfig(path);
  if (config === null) throw configRefusal(path, faults);
  return config;
}

/** All that is wrong with a `node.yaml` or with the files that it names, a line each. */
export function configRefusal(path: string, faults: readonly string[]): FatalError {
  const count = `${faults.length} fault${faults.length === 1 ? '' : 's'}`;
  const lines = faults.map((fault) => `  ${fault}`);
  return new FatalError('CONFIG_INVALID', `${path} has ${count}:\n${lines.join('\n')}`);
}

function withAbsolutePaths(config: NodeConfig, path: string): NodeConfig {
  const folder = dirname(resolve(path));
  return Object.freeze({
    ...config,
    dataDirectory: absolute(folder, config.dataDirectory),
    accounts: {
      clusterSecretFile: absolute(folder, config.accounts.clusterSecretFile),
      app: withAbsoluteFile(folder, config.accounts.app),
      administrator: withAbsoluteFile(folder, config.accounts.administrator),
      binlog: withAbsoluteFile(folder, config.accounts.binlog),
      others: config.accounts.others.flatMap((other) => withAbsoluteFile(folder, other) ?? []),
    },
    tls: config.tls && {
      certificateFile: absolute(folder, config.tls.certificateFile),
      keyFile: absolute(folder, config.tls.keyFile),
    },
    backup: config.backup && {
      ...config.backup,
      // The backup process reports the target in this form.
      target: config.backup.target.startsWith('/')
        ? resolve(config.backup.target)
        : config.backup.target,
      keyFile: config.backup.keyFile && absolute(folder, config.backup.keyFile),
      proveIn: config.backup.proveIn && absolute(folder, config.backup.proveIn),
    },
    clientAuthorityFile: config.clientAuthorityFile && absolute(folder, config.clientAuthorityFile),
  });
}

/**
 * Names the part of the configuration that must be equal on all nodes; compared at every handshake.
 */
export function clusterFingerprint(config: NodeConfig): string {
  const { clusterId, timings, reads } = config;
  return digest([clusterId, timings, reads]);
}

/**
 * Of the members a cluster begins with: nodes that disagree on them must not elect anybody
 * together.
 */
export function initialMembersFingerprint(config: NodeConfig): string {
  if (config.newcomer) return '';
  const places = config.members.map(({ id, host: at, raftPort }) => [id, at, raftPort]);
  return digest([...places, ...config.witnesses.toSorted()]);
}

function digest(values: readonly unknown[]): string {
  return createHash('sha256').update(JSON.stringify(values)).digest('hex').slice(0, 32);
}

/** The account for applications as its file has it, and since when. */
export function readAppAccount({
  user,
  passwordFile,
}: {
  readonly user: string;
  readonly passwordFile: string;
}): AppAccount {
  const password = readPassword(passwordFile);
  return { user, password, writtenMs: statSync(passwordFile).mtimeMs };
}

/** YAML allows a lone CR as a line end, but the parser does not. */
export function readConfigText(path: string): string {
  return readFileSync(path, 'utf8').replaceAll(/\r\n?/g, '\n');
}

function readYaml(path: string): unknown {
  try {
    return parseYaml(readConfigText(path));
  } catch (cause) {
    const what = cause instanceof YAMLParseError ? 'is not valid YAML' : 'cannot be read';
    throw new FatalError('CONFIG_INVALID', `${path} ${what}: ${messageOf(cause)}`, { cause });
  }
}

function isFaults(value: NodeConfig | readonly ConfigFault[]): value is readonly ConfigFault[] {
  return Array.isArray(value);
}

function absolute(folder: string, path: string): string {
  return isAbsolute(path) ? path : resolve(folder, path);
}

function withAbsoluteFile<Account extends { readonly passwordFile: string }>(
  folder: string,
  account: Account | null,
): Account | null {
  if (account === null) return null;
  return { ...account, passwordFile: absolute(folder, account.passwordFile) };
}

function valueAt(input: unknown, path: readonly PropertyKey[]): unknown {
  let value = input;
  for (const key of path) {
    if (typeof value !== 'object' || value === null) return undefined;
    value = Reflect.get(value, key);
  }
  return value;
}

function shortJson(value: unknown): string {
  const text = JSON.stringify(value) ?? 'absent';
  return text.length > 80 ? `${text.slice(0, 77)}…` : text;
}
