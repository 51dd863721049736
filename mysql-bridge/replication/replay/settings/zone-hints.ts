import { isPlainZone } from './row-settings.ts';

const hintsMax = 4096;

/**
 * The time zones that the log has named so far. They say which zone to try first, and they are all
 * that is known for a functional index. So a zone that only fits a column is not recorded.
 */
export class ZoneHints {
  /** By the number of a session on the source, and by the name of a table. */
  readonly #zones = new Map<number | string, string>();
  #last: string | null = null;

  get all(): readonly string[] {
    return [...new Set(this.#zones.values())];
  }

  record(sessionOrTable: number | string, zone: string): void {
    if (!isPlainZone(zone)) return;
    if (this.#zones.size >= hintsMax) this.#zones.clear();
    this.#zones.set(sessionOrTable, zone);
    this.#last = zone;
  }

  /** Null if the log has named no zone yet. */
  likelyFor(session: number, table: string): string | null {
    return this.#zones.get(session) ?? this.#zones.get(table) ?? this.#last;
  }
}
