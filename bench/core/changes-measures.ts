/** The measure names of the comparison `changes`. Their x is the number of consumers. */
export const changesMeasures = {
  backlog: 'rows of a backlog',
  envelopes: 'the same, an event for each row',
  delay: 'from INSERT to the consumer',
  leaderDelay: 'the same, at the leader',
  cost: 'inserts of 16 sessions',
} as const;
