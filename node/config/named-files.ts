import { resolve } from 'node:path';
import { z } from 'zod';
import { messageOf } from '../../base/errors.ts';
import { givenIdentity, readClientAuthorities } from '../identity/tls-identity.ts';
import { readSecrets, secretFileFaults } from './secret-files.ts';

/** Why files that `node.yaml` names cannot be used, and what to do. */
export interface FileFaults {
  readonly refused: readonly string[];
  /** Faults that do not stop a node that already has data. */
  readonly tolerated: readonly string[];
}

const file = z.string().min(1).nullable().catch(null);
const account = z.object({ passwordFile: file }).nullable().catch(null);

/** The fields that name files. Invalid ones are ignored, because the schema reports them. */
const fileFields = z.object({
  dataDirectory: file,
  accounts: z.object({
    clusterSecretFile: file,
    app: account,
    administrator: account,
    binlog: account,
    others: z.array(account).catch([]),
  }),
  tls: z.object({ certificateFile: z.string(), keyFile: z.string() }).nullable().catch(null),
  clientAuthorityFile: file,
});

/** Checks all secret and certificate files that a `node.yaml` in this directory names. */
export function fileFaults(
  input: unknown,
  options: { readonly directory: string; readonly hasData: (directory: string) => boolean },
): FileFaults {
  const { data } = fileFields.safeParse(input);
  if (data === undefined) return { refused: [], tolerated: [] };
  const { directory: configDirectory, hasData } = options;
  const { clusterSecretFile, app, administrator, binlog, others } = data.accounts;
  const absolute = (path: string | null | undefined): string[] =>
    typeof path === 'string' ? [resolve(configDirectory, path)] : [];
  const secrets = absolute(clusterSecretFile);
  const passwords = [app, administrator, binlog, ...others].flatMap((one) =>
    absolute(one?.passwordFile),
  );
  const checks = [
    ...secrets.map((path) => () => {
      // A start also reads the previous secret, if there is one.
      readSecrets(path);
      return secretFileFaults(path, 'secret');
    }),
    ...[...new Set(passwords)]
      .filter((path) => !secrets.includes(path))
      .map((path) => () => secretFileFaults(path, 'password')),
    () => tlsFaults(data.tls, configDirectory),
    ...absolute(data.clientAuthorityFile).map((path) => () => {
      readClientAuthorities(path);
      return [];
    }),
  ];
  const [directory] = absolute(data.dataDirectory);
  const isNew = directory !== undefined && !hasData(directory);
  const refused: string[] = [];
  const tolerated: string[] = [];
  for (const check of checks) {
    try {
      (isNew ? refused : tolerated).push(...check());
    } catch (thrown) {
      refused.push(messageOf(thrown));
    }
  }
  return { refused, tolerated };
}

function tlsFaults(
  tls: z.infer<typeof fileFields>['tls'],
  configDirectory: string,
): readonly string[] {
  if (tls === null) return [];
  givenIdentity({
    certificateFile: resolve(configDirectory, tls.certificateFile),
    keyFile: resolve(configDirectory, tls.keyFile),
  });
  return [];
}
