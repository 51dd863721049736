/** The page waits for its node, so it scales its timeouts by the node's factor. */
export function scaledDeadline(ms: number): number {
  return ms * Number(document.documentElement.dataset['deadlineScale'] ?? 1);
}
