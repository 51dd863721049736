// Decides which nodes have diverged. Reports call those nodes "odd".

/** One node's checksum or digest. Nodes with equal texts have equal data. */
export interface Answer {
  readonly node: string;
  readonly text: string;
}

export type CheckVerdict =
  | { readonly kind: 'equal' }
  /**
   * Followers differ from the primary, and the majority agrees with the primary. They can be
   * repaired.
   */
  | { readonly kind: 'followers-odd'; readonly odd: readonly string[] }
  /**
   * The majority differs from the primary. An operator decides, because clients have seen the
   * primary's data.
   */
  | { readonly kind: 'primary-odd'; readonly odd: readonly string[] }
  /** No answer has a majority. */
  | { readonly kind: 'undecided'; readonly odd: readonly string[] };

/**
 * Finds the nodes that differ from the majority. `memberCount` includes nodes that did not answer:
 * if only two of three members answer and they differ, neither is known to be right.
 */
export function classifyByMajority(
  answers: readonly Answer[],
  { primary, memberCount }: { readonly primary: string; readonly memberCount: number },
): CheckVerdict {
  const groups = new Map<string, string[]>();
  for (const { node, text } of answers) groups.set(text, [...(groups.get(text) ?? []), node]);
  if (groups.size <= 1) return { kind: 'equal' };
  const majority = [...groups.values()].find((group) => group.length * 2 > memberCount);
  const nodes = answers.map(({ node }) => node);
  if (majority === undefined) return { kind: 'undecided', odd: nodes };
  const odd = nodes.filter((node) => !majority.includes(node));
  return { kind: majority.includes(primary) ? 'followers-odd' : 'primary-odd', odd };
}

/** Which replicas differ from the primary? That does not say who is right. */
export function classifyByPrimary(answers: readonly Answer[], primary: string): CheckVerdict {
  const right = answers.find(({ node }) => node === primary)?.text;
  const odd = answers.filter(({ text }) => text !== right).map(({ node }) => node);
  return odd.length === 0 ? { kind: 'equal' } : { kind: 'followers-odd', odd };
}

export function isSameVerdict(left: CheckVerdict, right: CheckVerdict): boolean {
  return JSON.stringify(left) === JSON.stringify(right);
}
