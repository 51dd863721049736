// Decides which servers have the same definition, across versions of MySQL and binraft.

/** The digests of the parts of a `CanonicalDefinition`. */
export interface CanonicalDigests {
  readonly text: string;
  readonly outline: string;
  readonly unprintable: string;
  /** Of the values that MySQL prints rounded or as `?`. Version 0.7.0 omits it. */
  readonly exact?: string | undefined;
  readonly mysqlVersion: string;
}

export interface DefinitionDigests {
  /** The digest of the text as MySQL prints it; null when that could not be read. */
  readonly digest: string | null;
  /** Absent when the text could not be read. */
  readonly canonical?: CanonicalDigests;
}

export interface DefinitionMatch {
  /** One text for each server. Servers with equal texts have the same definition. */
  readonly texts: readonly string[];
  /** Why texts that differ may still stand for one definition; null if they cannot. */
  readonly doubt: string | null;
}

/** `all` has undefined for a server that lacks the object. */
export function matchDefinitions(all: readonly (DefinitionDigests | undefined)[]): DefinitionMatch {
  const known = all.flatMap((one) => one?.canonical ?? []);
  const versions = Map.groupBy(known, ({ mysqlVersion }) => mysqlVersion);
  const areAllExact = known.every(({ exact }) => exact !== undefined);
  const textOf = ({ text, unprintable, exact }: CanonicalDigests): string =>
    versions.size === 1 ? `${text} ${unprintable}${areAllExact ? exact : ''}` : text;
  const texts = all.map((one) => {
    if (one === undefined) return 'missing';
    return one.canonical === undefined ? 'unread' : textOf(one.canonical);
  });
  const isDoubtful =
    known.length === all.length &&
    !areEqual(texts) &&
    areEqual(known.map(({ outline }) => outline)) &&
    [...versions.values()].every((servers) => areEqual(servers.map(textOf)));
  if (!isDoubtful) return { texts, doubt: null };
  const cause = `the nodes run MySQL ${[...versions.keys()].sort().join(' and ')}`;
  return { texts, doubt: `its definition may differ only because ${cause}` };
}

function areEqual(texts: readonly string[]): boolean {
  return new Set(texts).size === 1;
}
