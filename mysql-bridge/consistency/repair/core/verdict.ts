// Decides whose data is right when replicas differ from the primary.

export const rulings = [
  /** A statement or a careful retry can have caused it, and clients saw the primary's result. */
  'explained',
  /** Nothing explains it, but most servers agree with the primary. */
  'outvoted',
  /** Nothing explains it, and no majority has answered alike. More answers may decide it. */
  'tied',
  /** There is evidence against the primary. Only an operator may decide for it. */
  'contested',
] as const;
export type Ruling = (typeof rulings)[number];

/** What is known about one object that differs. */
export interface DifferenceEvidence {
  readonly primary: string;
  /** The replicas that differ from the primary. */
  readonly odd: readonly string[];
  /** How many servers were compared, and how many there are. Both include the primary. */
  readonly comparedCount: number;
  readonly serverCount: number;
  /** The whole difference is in what an unverified statement has defined or computed. */
  readonly isFromStatement: boolean;
  /**
   * If a former primary has changed the object, and that is not verified: whether that node
   * differs, or has yet to agree. All other servers took the same path, so their number says
   * nothing.
   */
  readonly formerPrimary?: 'differs' | 'unheard' | undefined;
  /** The nodes that applied a transaction on this table in a careful form. */
  readonly retriedBy: readonly string[];
  /** Only an index differs, and the primary's fits the rows, on which all servers agree. */
  readonly isPrimaryIntact?: boolean;
  /** This primary's ruling when it last compared the object. */
  readonly earlier: Ruling | undefined;
}

export function ruleOn(evidence: DifferenceEvidence): Ruling {
  const { primary, odd, comparedCount, serverCount, retriedBy, earlier } = evidence;
  // A majority that forms later may consist of copies of the primary.
  if (earlier === 'contested' || evidence.formerPrimary === 'differs') return 'contested';
  const haveAllDivergedRetried = odd.every((id) => retriedBy.includes(id));
  // A server that ran the original transaction outweighs any number of careful retries.
  if (retriedBy.includes(primary) && !haveAllDivergedRetried) return 'contested';
  if (evidence.formerPrimary === 'unheard') return 'tied';
  const isFromRetry = haveAllDivergedRetried && !retriedBy.includes(primary);
  const isExplained = evidence.isFromStatement || isFromRetry;
  // A statement does not explain a difference that was there before it. An earlier explanation is
  // not enough either, because the primary may have lost rows since.
  if (isExplained && (earlier === undefined || earlier === 'explained')) return 'explained';
  if (evidence.isPrimaryIntact) return 'outvoted';
  if (2 * (comparedCount - odd.length) > serverCount) return 'outvoted';
  return 2 * odd.length > serverCount ? 'contested' : 'tied';
}

/** A reseed replaces all data, so it needs the primary to be right about every difference. */
export function mayReseed(differences: readonly { readonly ruling: Ruling }[]): boolean {
  return differences.every(({ ruling }) => ruling === 'explained' || ruling === 'outvoted');
}

/** Whether the replica differs from the primary, and nobody knows which of them is right. */
export function isDisputing(
  disputes: readonly { readonly ruling: Ruling; readonly odd: readonly string[] }[],
  replica: string,
): boolean {
  return !mayReseed(disputes.filter(({ odd }) => odd.includes(replica)));
}
