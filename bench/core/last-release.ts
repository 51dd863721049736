/** The released version that this one is compared with, and its name as a contender. */
export const lastRelease = { name: 'last-release', version: '0.2.0', commit: '992b4ec' } as const;
