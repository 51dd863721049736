import type { FaultEvent } from '../nemesis/site.ts';

/**
 * A fault from its beginning to its end; times in milliseconds since the origin of the histories.
 */
export interface SeenFault {
  readonly fault: number;
  /** `kind` is the nemesis, and `name` adds the variant. */
  readonly kind: string;
  readonly name: string;
  readonly detail: string;
  readonly headline?: string | undefined;
  readonly beginMs: number;
  /** Null if the fault was not seen to end. */
  readonly endMs: number | null;
  readonly isMajorityWhole: boolean;
  /** The steps of the fault that were not seen to take effect. */
  readonly unconfirmed: readonly string[];
}

/** Pairs the events of each fault, and sorts the faults by their beginning. */
export function faultsOf(events: readonly FaultEvent[], originMs: number): readonly SeenFault[] {
  const groups = Map.groupBy(events, ({ fault }) => fault);
  return [...groups.values()]
    .flatMap((group) => {
      const begin = group.find(({ phase }) => phase === 'begin');
      const end = group.find(({ phase }) => phase === 'end');
      const first = begin ?? end;
      if (first === undefined) return [];
      const { fault, nemesis, variant, detail } = first;
      const name = variant === '' ? nemesis : `${nemesis} ${variant}`;
      const missing = begin === undefined ? ['its beginning was not seen'] : [];
      const unconfirmed = group.flatMap((event) =>
        event.confirmed ? [] : [`${event.phase} not confirmed: ${event.detail}`],
      );
      return [
        {
          fault,
          kind: nemesis,
          name,
          detail,
          headline: first.headline,
          beginMs: first.atMs - originMs,
          endMs: end === undefined ? null : end.atMs - originMs,
          isMajorityWhole: first.isMajorityWhole,
          unconfirmed: [...missing, ...unconfirmed],
        },
      ];
    })
    .sort((one, other) => one.beginMs - other.beginMs);
}
