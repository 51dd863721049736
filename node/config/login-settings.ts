import type { NodeConfig } from './config-schema.ts';

/** The settings that decide who may log in, without those that have their default. Pure. */
export function loginSettings({
  clientAuthorityFile,
  mysql,
}: NodeConfig): Readonly<Record<string, string>> {
  return {
    ...(mysql.clientAddresses && { 'mysql.clientAddresses': 'true' }),
    ...(clientAuthorityFile !== null && { clientAuthorityFile: '(a file)' }),
  };
}
