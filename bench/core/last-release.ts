/** The released version that this one is compared with, and its name as a contender. */
export const lastRelease = { name: 'last-release', version: '0.1.0b', commit: 'fe9e15c' } as const;
