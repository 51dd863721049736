/** The page with the headline figures, which a release must have measured itself. */
export const headlinePage = 'README.md';

/** The pages that show results, relative to the checkout. */
export const resultPagePaths: readonly string[] = [
  'docs/performance.md',
  'docs/operating/sizing.md',
  headlinePage,
  'bench/results/README.md',
];

/** It stands in the place of a table that has no result. */
export const notMeasured = 'Not measured.';
