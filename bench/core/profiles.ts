/** A network and a disk that the benchmark imitates. Zero leaves the machine as it is. */
export interface Profile {
  /** Added to each round trip between two nodes. Clients stay next to the primary. */
  readonly roundTripMs: number;
  /** The least time that a sync takes. */
  readonly syncMs: number;
}

export const loopback: Profile = { roundTripMs: 0, syncMs: 0 };
/** Hosts in one data centre, with network disks. */
export const near: Profile = { roundTripMs: 0.5, syncMs: 1 };
/** Hosts in different zones of a region, with network disks. */
export const far: Profile = { roundTripMs: 2, syncMs: 1 };
/** The same with local disks, where round trips count most. */
export const farWithOwnDisk: Profile = { roundTripMs: 2, syncMs: 0 };

export const slowProfiles: readonly Profile[] = [near, far, farWithOwnDisk];

/** Such as `0.5 ms apart, 1 ms syncs`; empty for loopback. */
export function profileText({ roundTripMs, syncMs }: Profile): string {
  return [
    ...(roundTripMs > 0 ? [`${roundTripMs} ms apart`] : []),
    ...(syncMs > 0 ? [`${syncMs} ms syncs`] : []),
  ].join(', ');
}

/** The measure name of a test that ran under a profile. */
export function measureUnder(test: string, profile: Profile): string {
  const text = profileText(profile);
  return text === '' ? test : `${test}, ${text}`;
}
