import { basename } from 'node:path';
import { accountListForm, patternFaults } from './account-list.ts';
import type { NodeConfig } from './config-schema.ts';

// Finds settings that are valid, but do not do what their author has most likely meant. Earlier
// releases ran with them, so none stops a start. Pure.

/** Those that would cost records of the audit log. `binraft node --check` refuses them. */
export function auditMistakes({ audit }: NodeConfig): readonly string[] {
  if (audit === null) return [];
  const file = audit.file ?? '';
  const isKeyword = /^(?:journald?|syslog|stdout|stderr|console|-|none|off)$/i.test(basename(file));
  const remedy =
    'Write `to: journal` for standard output, or a path that ends in a name like audit.log';
  return [
    ...patternFaults('audit.everyStatementOf', audit.everyStatementOf),
    ...(isKeyword
      ? [`audit.file: "${basename(file)}" would be the name of a file. ${remedy}`]
      : []),
    ...(/\/[a-z]{3,}:\//i.test(file)
      ? [`audit.file: is an address, but the node sends no records itself. ${remedy}`]
      : []),
    ...unexpanded('audit.file', file),
  ];
}

/** The others, which get a warning. */
export function idleSettings(
  config: NodeConfig,
  written: { readonly has: (field: string) => boolean; readonly emptyFields: readonly string[] },
): readonly string[] {
  const { audit, backup, check, tls } = config;
  const needless = [
    ['audit.maxMiB', audit?.to === 'journal', 'with `to: journal`'],
    ['backup.provePort', backup?.proveIn === null, 'without backup.proveIn'],
    ['certificateNames', tls !== null && config.certificateNames.length > 0, 'with tls'],
    ['check.minutesPerDay', check.percent === 0, 'while check.percent is 0'],
  ] as const;
  return [
    ...written.emptyFields
      // As in my.cnf, an option without a value is on.
      .filter((field) => !field.startsWith('mysql.options.'))
      .map((field) => `${field}: is empty, and so has no effect. Fill it in, or remove the line`),
    ...needless
      .filter(([field, isNeedless]) => isNeedless && written.has(field))
      .map(([field, , when]) => `${field}: has no effect ${when}`),
    ...idleAccounts(config),
    ...unexpanded('dataDirectory', config.dataDirectory),
    ...unexpanded('backup.proveIn', backup?.proveIn ?? ''),
  ];
}

function idleAccounts({ accounts, proxy }: NodeConfig): readonly string[] {
  const { app, administrator, binlog, others } = accounts;
  const isAccount = (name: string): boolean => /^['"`]|@(?:localhost|[\d.%]+|'.*')$/.test(name);
  const once = proxy.confirmOnce === 'all' ? [] : proxy.confirmOnce;
  return [
    ...[app, administrator, binlog, ...others]
      .flatMap((account) => account?.user ?? [])
      .filter(isAccount)
      .map(
        (name) => `accounts: the whole of "${name}" is the user name. Leave out quotes and hosts`,
      ),
    ...once
      .filter((name) => isAccount(name) || /^all$|[*%,]/i.test(name))
      .map(
        (name) =>
          `proxy.confirmOnce: "${name}" is taken as one user name. Write ${accountListForm}`,
      ),
    ...patternFaults('proxy.confirmEveryStatement', proxy.confirmEveryStatement),
  ];
}

function unexpanded(field: string, path: string): readonly string[] {
  return /\/(?:~\/|\$)/.test(path)
    ? [`${field}: is ${path}, because ~ and variables are not expanded. Write the whole path`]
    : [];
}
