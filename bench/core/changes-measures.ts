/** What the comparison `changes` calls its samples. Their x is the number of consumers. */
export const changesMeasures = {
  backlog: 'rows of a backlog',
  delay: 'from INSERT to the consumer',
  cost: 'inserts of 16 sessions',
} as const;
