import { createHash } from 'node:crypto';
import { dirname, isAbsolute, resolve } from 'node:path';
import { z } from 'zod';
import { counted } from '../../base/counted.ts';
import { cutText } from '../../base/cut-text.ts';
import { messageOf } from '../../base/errors.ts';
import { FatalError } from '../../base/fatal.ts';
import { type ReadFile, readBlocking } from '../../base/file-reader.ts';
import type { AppAccount } from '../../mysql-bridge/server/accounts/app-account.ts';
import { neededFileFaults, neededFiles } from './audit-file.ts';
import { type NodeConfig, nodeSchema } from './config-schema.ts';
import { type ConfigText, parseConfigText } from './config-text.ts';
import { environment } from './environment.ts';
import { idleSettings } from './idle-settings.ts';
import { memberIssues } from './member-issues.ts';
import { withCurrentMembers } from './members-file.ts';
import { readPassword } from './secret-files.ts';

// Reads and validates `node.yaml`.

/** One thing wrong with a configuration. */
export interface ConfigFault {
  readonly path: string;
  readonly was: string;
  readonly allowed: string;
}

const forms: Readonly<Record<string, string>> = {
  array: 'must be a list in square brackets, also for one value',
  boolean: 'must be true or false',
  int: 'must be a whole number',
  number: "must be a number without quotes. If it has a unit, that is the one in the field's name",
};

/** Returns the configuration, or all its faults. Pure. */
export function parseNodeConfig(input: unknown): NodeConfig | readonly ConfigFault[] {
  const parsed = nodeSchema.safeParse(input, { reportInput: true, error: rightForm });
  const issues = [...(parsed.error?.issues ?? []), ...memberIssues(input)];
  if (parsed.success && issues.length === 0) return parsed.data;
  return issues.map((issue) => ({
    path: issue.path.length === 0 ? '(root)' : issue.path.join('.'),
    was: shortJson(valueAt(input, issue.path)),
    allowed: issue.message,
  }));
}

/** Says what to write, where the message of the schema would only name a type. */
function rightForm(issue: z.core.$ZodRawIssue): string | undefined {
  if (issue.code === 'unrecognized_keys' && issue.inst instanceof z.ZodObject) {
    const known = Object.keys(issue.inst.shape).join(', ');
    return `has no field ${issue.keys.map((key) => `"${key}"`).join(' or ')}. Its fields are ${known}`;
  }
  return issue.code === 'invalid_type' ? forms[issue.expected] : undefined;
}

/** The content of a `node.yaml`, with one line of text for each invalid field. */
export interface ValidatedConfig {
  readonly input: unknown;
  /** Null when there are faults. */
  readonly config: NodeConfig | null;
  readonly faults: readonly string[];
}

/** Throws FatalError CONFIG_INVALID only if the file cannot be read, or is not YAML. */
export function validateNodeConfig(
  path: string,
): ValidatedConfig & { readonly warnings: readonly string[] } {
  const { input, emptyFields } = readYaml(path);
  const validated = validateOwnSettings(input, path);
  const has = (field: string): boolean => (valueAt(input, field.split('.')) ?? null) !== null;
  const { config } = validated;
  return { ...validated, warnings: config ? idleSettings(config, { has, emptyFields }) : [] };
}

function validateOwnSettings(input: unknown, path: string): ValidatedConfig {
  const { node, zone } = environment;
  const validated = validateSettings(
    withDefaults(input, { ...(node && { node }), ...(zone && { zone }) }),
    path,
  );
  if (validated.config?.membership !== 'declared') return validated;
  // Members that are no longer declared must run, and be reached, until they are removed.
  const config = withCurrentMembers(validated.config);
  const ids = config.members.map(({ id }) => id);
  if (ids.includes(config.node)) return { ...validated, config };
  const fault = `node: is "${config.node}"; must be one of the members: ${ids.join(', ')}`;
  return { ...validated, config: null, faults: [fault] };
}

/**
 * Reads a `node.yaml` with `membership: declared` for a caller that may have no name and no data
 * directory. `node` defaults to the first member. Throws FatalError CONFIG_INVALID.
 */
export function readDeclaration(path: string, read: ReadFile = readBlocking): NodeConfig {
  const { input } = readYaml(path, read);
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

/** Validates settings as if they were read from `path`. Throws FatalError CONFIG_INVALID. */
export function configOf(input: unknown, path: string): NodeConfig {
  const { config, faults } = validateSettings(input, path);
  if (config === null) throw configRefusal(path, faults);
  return config;
}

function validateSettings(input: unknown, path: string): ValidatedConfig {
  const config = parseNodeConfig(input);
  if (isFaults(config)) {
    const faults = config.map((fault) => `${fault.path}: is ${fault.was}; ${fault.allowed}`);
    return { input, config: null, faults };
  }
  const whole = withAbsolutePaths(config, path);
  const file = whole.audit?.file;
  const faults = file ? neededFileFaults(resolve(file), neededFiles(whole, path)) : [];
  return { input, config: faults.length === 0 ? whole : null, faults };
}

/**
 * Reads `node.yaml`. FatalError CONFIG_INVALID lists every fault with its path, its value and what
 * is allowed.
 */
export function readNodeConfig(path: string): NodeConfig {
  const { config, faults } = validateNodeConfig(path);
  if (config === null) throw configRefusal(path, faults);
  return config;
}

/** The error that lists the faults of a `node.yaml` and of the files that it names. */
export function configRefusal(path: string, faults: readonly string[]): FatalError {
  const count = counted(faults.length, 'fault');
  const lines = faults.map((fault) => `  ${fault}`);
  return new FatalError('CONFIG_INVALID', `${path} has ${count}:\n${lines.join('\n')}`);
}

function withAbsolutePaths(config: NodeConfig, path: string): NodeConfig {
  const directory = dirname(resolve(path));
  return Object.freeze({
    ...config,
    dataDirectory: absolute(directory, config.dataDirectory),
    accounts: {
      clusterSecretFile: absolute(directory, config.accounts.clusterSecretFile),
      app: withAbsoluteFile(directory, config.accounts.app),
      administrator: withAbsoluteFile(directory, config.accounts.administrator),
      binlog: withAbsoluteFile(directory, config.accounts.binlog),
      others: config.accounts.others.flatMap((other) => withAbsoluteFile(directory, other) ?? []),
    },
    tls: config.tls && {
      certificateFile: absolute(directory, config.tls.certificateFile),
      keyFile: absolute(directory, config.tls.keyFile),
    },
    backup: config.backup && {
      ...config.backup,
      // The backup process reports the target in this form.
      target: config.backup.target.startsWith('/')
        ? resolve(config.backup.target)
        : config.backup.target,
      keyFile: config.backup.keyFile && absolute(directory, config.backup.keyFile),
      proveIn: config.backup.proveIn && absolute(directory, config.backup.proveIn),
    },
    audit: config.audit && {
      ...config.audit,
      file: config.audit.file && absolute(directory, config.audit.file),
    },
    clientAuthorityFile:
      config.clientAuthorityFile && absolute(directory, config.clientAuthorityFile),
  });
}

/** A hash of the settings that must be equal on all nodes. Every handshake compares it. */
export function clusterFingerprint(config: NodeConfig): string {
  const { clusterId, timings, reads } = config;
  return digest([clusterId, timings, reads]);
}

/** A hash of the initial members. Nodes that disagree on them must not elect a leader together. */
export function initialMembersFingerprint(config: NodeConfig): string {
  if (config.newcomer) return '';
  const addresses = config.members.map(({ id, host: at, raftPort }) => [id, at, raftPort]);
  return digest([...addresses, ...config.witnesses.toSorted()]);
}

function digest(values: readonly unknown[]): string {
  return createHash('sha256').update(JSON.stringify(values)).digest('hex').slice(0, 32);
}

/** Reads an account's password, and the time at which its file was written. */
export function readAppAccount(
  {
    user,
    passwordFile,
  }: {
    readonly user: string;
    readonly passwordFile: string;
  },
  read: ReadFile = readBlocking,
): AppAccount {
  const password = readPassword(passwordFile, read);
  return { user, password, writtenMs: read(passwordFile).writtenMs };
}

/** YAML allows a lone CR as a line end, but the parser does not. */
export function readConfigText(path: string, read: ReadFile = readBlocking): string {
  return read(path).bytes.toString().replaceAll(/\r\n?/g, '\n');
}

function readYaml(path: string, read: ReadFile = readBlocking): ConfigText {
  let text: string;
  try {
    text = readConfigText(path, read);
  } catch (cause) {
    const message = `${path} cannot be read: ${messageOf(cause)}`;
    throw new FatalError('CONFIG_INVALID', message, { cause });
  }
  return parseConfigText(text, path);
}

function isFaults(value: NodeConfig | readonly ConfigFault[]): value is readonly ConfigFault[] {
  return Array.isArray(value);
}

function absolute(directory: string, path: string): string {
  return isAbsolute(path) ? path : resolve(directory, path);
}

function withAbsoluteFile<Account extends { readonly passwordFile: string }>(
  directory: string,
  account: Account | null,
): Account | null {
  if (account === null) return null;
  return { ...account, passwordFile: absolute(directory, account.passwordFile) };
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
  return text.length > 80 ? `${cutText(text, 77)}…` : text;
}
