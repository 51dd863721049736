/** What the proxy asks its node before it sends a command that defines tables or programs. */
export interface DefinitionQuestion {
  /** The session's connection, whose default schema applies. */
  readonly connectionId: number;
  /** The session's `character_set_client`. */
  readonly characterSet: string;
  /** The definitions, and any USE between them, with one character for each byte. */
  readonly statements: readonly string[];
}
