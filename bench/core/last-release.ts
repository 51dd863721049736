/** The released version that this one is compared with, and its name as a contender. */
export const lastRelease = { name: 'last-release', version: '0.7.0', commit: '3a8bf493' } as const;

/** What a table calls that release if its result names no version. */
export const unnamedRelease = 'the previous release';
