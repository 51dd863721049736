import type { Terminal } from '../text/terminal.ts';
import { findingLines, type ImportFinding, oneLine } from './core/findings.ts';

/** A failure that repeats for every statement would otherwise fill the screen. */
const linesMax = 50;
const labelWidth = 10;

/** Prints what the import has understood and found. Each finding is printed once. */
export class ImportReport {
  readonly #terminal: Terminal;
  readonly #missingNamesMax: number | undefined;
  readonly #printed = new Set<string>();

  /** `missingNamesMax` is how many objects a line about something missing names. */
  constructor(terminal: Terminal, missingNamesMax?: number) {
    this.#missingNamesMax = missingNamesMax;
    this.#terminal = terminal;
  }

  /** Prints values in a column beside their label. */
  field(label: string, ...values: readonly string[]): void {
    for (const [index, value] of values.entries())
      this.#terminal.line((index === 0 ? `${label}:` : '').padEnd(labelWidth) + oneLine(value));
  }

  /** Prints the notes that are new, and everything that is missing under this heading. */
  findings(findings: readonly ImportFinding[], heading: string): void {
    const keyOf = ({ what, why }: ImportFinding): string => `${what}\n${why}`;
    const notes = findings.filter((finding) => !this.#printed.has(keyOf(finding)));
    for (const note of notes) this.#printed.add(keyOf(note));
    this.#list('Notes', findingLines(notes, 'note'));
    this.#list(heading, findingLines(findings, 'missing', this.#missingNamesMax));
  }

  #list(heading: string, lines: readonly string[]): void {
    if (lines.length === 0) return;
    this.#terminal.line(`${heading}:`);
    for (const line of lines.slice(0, linesMax)) this.#terminal.line(`  ${line}`);
    if (lines.length > linesMax) this.#terminal.line(`  and ${lines.length - linesMax} more`);
  }
}
