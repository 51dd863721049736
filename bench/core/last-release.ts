/** The released version that this one is compared with, and its name as a contender. */
export const lastRelease = { name: 'last-release', version: '0.3.0', commit: 'a94c3b5' } as const;
