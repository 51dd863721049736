/**
 * The privileges that are granted instead of RELOAD. They allow neither RESET nor FLUSH LOGS;
 * the proxy's `flush-script.ts` handles the latter.
 */
export const reloadSubstitutes: readonly string[] = [
  'FLUSH_OPTIMIZER_COSTS',
  'FLUSH_STATUS',
  'FLUSH_TABLES',
  'FLUSH_USER_RESOURCES',
];

/** What a global privilege becomes in a cluster, both in a GRANT and in an import. */
export function grantedAs(privilege: string): readonly string[] {
  return privilege === 'RELOAD' ? reloadSubstitutes : [privilege];
}
