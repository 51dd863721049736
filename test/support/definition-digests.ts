import type { DefinitionDigests } from '../../mysql-bridge/consistency/compare/core/match-definitions.ts';

/** What a node answers for a definition. Two definitions are equal if their texts are. */
export function digestsOf(text: string): DefinitionDigests {
  const canonical = { text, outline: text, unprintable: '', mysqlVersion: '9.7.4' };
  return { digest: text, canonical };
}
