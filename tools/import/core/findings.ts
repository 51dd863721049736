/** What an import has to say about one thing, before it begins or in the end. */
export interface ImportFinding {
  /** `missing`: it does not come. `note`: it comes in another form, or asks for something. */
  readonly kind: 'missing' | 'note';
  /** Such as `table shop.orders`. */
  readonly what: string;
  readonly why: string;
}

const namesMax = 5;

/** One line for each reason, with the first things that it is about. */
export function findingLines(
  findings: readonly ImportFinding[],
  kind: ImportFinding['kind'],
): readonly string[] {
  const byReason = new Map<string, Set<string>>();
  for (const finding of findings.filter((one) => one.kind === kind)) {
    const things = byReason.get(finding.why) ?? new Set();
    byReason.set(finding.why, things.add(finding.what));
  }
  return [...byReason].map(([why, things]) => {
    const more = things.size > namesMax ? ` and ${things.size - namesMax} more` : '';
    return `${why}: ${[...things].slice(0, namesMax).join(', ')}${more}`;
  });
}
