/** The limits of the parser. A file that exceeds one is refused, with the line number. */
export interface ParseLimits {
  /** The nesting depth of collections. */
  readonly depthMax: number;
  readonly stringCharactersMax: number;
  /** Elements of one event, all its collections together. */
  readonly elementsPerEventMax: number;
  readonly eventsMax: number;
  /** The memory for all operations, by a conservative estimate. */
  readonly heldBytesMax: number;
}

export const parseLimits: ParseLimits = {
  depthMax: 64,
  stringCharactersMax: 1 << 20,
  elementsPerEventMax: 4_000_000,
  eventsMax: 10_000_000,
  heldBytesMax: 1 << 30,
};
