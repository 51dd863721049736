/** The backlogs of the comparison `follow`. */
export const followMeasures = {
  inserts: 'single inserts',
  transactions: 'transactions with four writes',
  large: 'rows of one 300 MB transaction',
} as const;

export const cutoverMeasure = 'cutover';
/** The sizes of the database in the comparison `cutover`, in MB. */
export const cutoverSizes = { small: 10, large: 500 } as const;
