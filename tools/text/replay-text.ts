/** The statements of a transaction that an applier has refused. */
export function refusedTransactionText(listing: readonly string[]): string {
  return `The transaction:\n${listing.join('\n').replaceAll(/^/gm, '  ')}`;
}
