// Decides which servers have the same definition, across versions of MySQL and binraft.

/** The digests of the parts of a `CanonicalDefinition`. */
export interface CanonicalDigests {
  readonly text: string;
  readonly outline: string;
  readonly unprintable: string;
  /** Of the values that MySQL prints rounded or as `?`. Version 0.7.0 and earlier omit it. */
  readonly exact?: string | undefined;
  readonly mysqlVersion: string;
}

export interface DefinitionDigests {
  /** The digest of the text as MySQL prints it; null when that could not be read. */
  readonly digest: string | null;
  /** Version 0.2.0 neither sends nor reads this. */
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
  // Version 0.2.0 sends no canonical digests. Borrow those of a node that prints the same text.
  const canonicals = all.map(
    (one) =>
      one?.canonical ??
      all.find((other) => other?.canonical && other.digest === one?.digest)?.canonical,
  );
  const known = canonicals.filter((one) => one !== undefined);
  const versions = Map.groupBy(known, ({ mysqlVersion }) => mysqlVersion);
  const areAllExact = known.every(({ exact }) => exact !== undefined);
  const textOf = ({ text, unprintable, exact }: CanonicalDigests): string =>
    versions.size === 1 ? `${text} ${unprintable}${areAllExact ? exact : ''}` : text;
  const texts = all.map((one, at) => {
    const canonical = canonicals[at];
    if (one === undefined) return 'missing';
    return canonical === undefined ? (one.digest ?? 'unread') : textOf(canonical);
  });
  const isDoubtful =
    !(areEqual(texts) || all.includes(undefined)) &&
    areEqual(known.map(({ outline }) => outline)) &&
    [...versions.values()].every((servers) => areEqual(servers.map(textOf)));
  if (!isDoubtful) return { texts, doubt: null };
  const cause =
    known.length < all.length
      ? 'a node runs an older version of binraft'
      : `the nodes run MySQL ${[...versions.keys()].sort().join(' and ')}`;
  return { texts, doubt: `its definition may differ only because ${cause}` };
}

function areEqual(texts: readonly string[]): boolean {
  return new Set(texts).size === 1;
}
