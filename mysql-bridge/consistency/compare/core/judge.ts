/** What one node answered. Equal answers are equal texts. */
export interface Answer {
  readonly node: string;
  readonly text: string;
}

export type CheckVerdict =
  | { readonly kind: 'equal' }
  /**
   * Followers differ from the primary, and with the primary stand most members: they can be built
   * anew.
   */
  | { readonly kind: 'followers-odd'; readonly odd: readonly string[] }
  /**
   * Most members agree with each other and not with the primary. A person decides: clients have
   * seen what the primary holds.
   */
  | { readonly kind: 'primary-odd'; readonly odd: readonly string[] }
  /** No answer is that of most members. */
  | { readonly kind: 'undecided'; readonly odd: readonly string[] };

/**
 * Who is odd? `memberCount` counts the nodes that gave no answer too: of three members two that
 * differ say nothing about which of them is right.
 */
export function judge(
  answers: readonly Answer[],
  { primary, memberCount }: { readonly primary: string; readonly memberCount: number },
): CheckVerdict {
  const groups = new Map<string, string[]>();
  for (const { node, text } of answers) groups.set(text, [...(groups.get(text) ?? []), node]);
  if (groups.size <= 1) return { kind: 'equal' };
  const most = [...groups.values()].find((group) => group.length * 2 > memberCount);
  const nodes = answers.map(({ node }) => node);
  if (most === undefined) return { kind: 'undecided', odd: nodes };
  const odd = nodes.filter((node) => !most.includes(node));
  return { kind: most.includes(primary) ? 'followers-odd' : 'primary-odd', odd };
}

/** Which replicas differ from the primary? That does not say who is right. */
export function judgeByPrimary(answers: readonly Answer[], primary: string): CheckVerdict {
  const right = answers.find(({ node }) => node === primary)?.text;
  const odd = answers.filter(({ text }) => text !== right).map(({ node }) => node);
  return odd.length === 0 ? { kind: 'equal' } : { kind: 'followers-odd', odd };
}

export function isSameVerdict(left: CheckVerdict, right: CheckVerdict): boolean {
  return JSON.stringify(left) === JSON.stringify(right);
}
