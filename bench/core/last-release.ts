/** The released version that this one is compared with, and its name as a contender. */
export const lastRelease = { name: 'last-release', version: '0.5.0', commit: '98e7e00' } as const;
