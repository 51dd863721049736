/** Something that the import tells the user about one object or statement. */
export interface ImportFinding {
  /** `missing`: it cannot be imported. `note`: it is changed, skipped, or needs attention. */
  readonly kind: 'missing' | 'note';
  /** Such as `table shop.orders` or `dump.sql line 12`. */
  readonly what: string;
  readonly why: string;
  /** Set for a note about something that the source has, and the cluster does not get. */
  readonly isLoss?: boolean;
}

/** How many objects a line names. */
const usualNamesMax = 5;
/** A file that is not SQL would otherwise yield a finding for each of its lines. */
const findingsMax = 10_000;

/** Collects findings, each one once. */
export class FindingList {
  readonly #findings = new Map<string, ImportFinding>();
  readonly #counts = { missing: 0, note: 0 };
  readonly #withdrawn = new Set<string>();

  get all(): readonly ImportFinding[] {
    return [...this.#findings.values()];
  }

  get missingCount(): number {
    return this.#counts.missing;
  }

  add(finding: ImportFinding): void {
    const key = `${finding.why}\n${finding.what}`;
    if (this.#findings.has(key) || this.#counts[finding.kind] >= findingsMax) return;
    if (this.#withdrawn.has(key)) return;
    this.#counts[finding.kind] += 1;
    this.#findings.set(key, finding);
  }

  /** Removes what was found missing about this object, even if it is added again. */
  withdraw(what: string): void {
    for (const [key, finding] of this.#findings) {
      if (finding.kind !== 'missing' || finding.what !== what) continue;
      this.#findings.delete(key);
      this.#withdrawn.add(key);
      this.#counts.missing -= 1;
    }
  }

  note(what: string, why: string): void {
    this.add({ kind: 'note', what, why });
  }

  loss(what: string, why: string): void {
    this.add({ kind: 'note', isLoss: true, what, why });
  }

  refuse(what: string, why: string): void {
    this.add({ kind: 'missing', what, why });
  }
}

/** One line for each reason, which begins with the first objects that the reason applies to. */
export function findingLines(
  findings: readonly ImportFinding[],
  kind: ImportFinding['kind'],
  namesMax: number = usualNamesMax,
): readonly string[] {
  const byReason = new Map<string, Set<string>>();
  for (const finding of findings.filter((one) => one.kind === kind)) {
    const things = byReason.get(finding.why) ?? new Set();
    byReason.set(finding.why, things.add(finding.what));
  }
  return [...byReason].map(([why, things]) => {
    const more = things.size > namesMax ? ` and ${things.size - namesMax} more` : '';
    return oneLine(`${[...things].slice(0, namesMax).join(', ')}${more}: ${why}`);
  });
}

/** Statements and MySQL's errors can have several lines. */
export function oneLine(text: string): string {
  return text.replaceAll(/\s*[\n\t]\s*/g, ' ');
}
