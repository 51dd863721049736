// The words with which a statement can begin.

const ordinaryVerbs: ReadonlySet<string> = new Set(
  `begin call check checksum commit deallocate delete desc describe do execute explain get handler
  help insert load lock prepare release replace resignal rollback savepoint select show signal start
  table unlock update use values with`.split(/\s+/),
);
const changingVerbs: ReadonlySet<string> = new Set(
  `alter analyze binlog cache change clone create drop flush grant import install kill optimize purge
  rename repair reset restart revoke set shutdown stop truncate uninstall xa`.split(/\s+/),
);

/** Whether a statement of MySQL begins with this word. */
export function isVerb(word: string): boolean {
  return ordinaryVerbs.has(word) || changingVerbs.has(word);
}

/** Whether no statement that begins with this word changes the schema, accounts or the server. */
export function isOrdinaryVerb(word: string): boolean {
  return ordinaryVerbs.has(word);
}
