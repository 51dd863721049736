/** The values of `--accept`. The command line loads this file without the code of a restore. */
export const doubtKinds = [
  'damaged-pages',
  'failed-proof',
  'guessed-rows',
  'suspect-data',
  'uncertain-options',
] as const;

export type DoubtKind = (typeof doubtKinds)[number];
