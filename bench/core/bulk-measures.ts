export const bulkMeasures = {
  large: 'small commits beside 1,000,000 rows',
  load: 'inserts of 1 MiB',
} as const;
