import { assert } from '../../../base/assert.ts';
import { type GraphBuilder, realtime, via } from './dependency-graph.ts';
import { intAt, itemAt } from './numbers.ts';
import { isOk, type Transactions } from './transactions.ts';
import type { Versions } from './versions.ts';

/**
 * Orders each transaction after those that ended before it began. There may be n² such pairs, and
 * even their transitive reduction has n times the number of clients. So time becomes a chain of
 * auxiliary nodes, one for each interval in which transactions ended and none began. Those that
 * ended have an edge to the node, and it has edges to the next node and to those that began next.
 *
 * A transaction with an unknown outcome (`info`) may take effect at any later time, so it has no
 * edge into the chain.
 */
export function addRealTime(
  transactions: Transactions,
  versions: Versions,
  builder: GraphBuilder,
): void {
  const { operations } = transactions;
  const ended = endedInOrder(transactions);
  let position = 0;
  let timeNode = -1;
  let lastCallAt = Number.NEGATIVE_INFINITY;
  for (let transaction = 0; transaction < operations.length; transaction += 1) {
    if (versions.happened[transaction] !== 1) continue;
    const { callAt } = itemAt(operations, transaction);
    assert(callAt >= lastCallAt, 'operations come by call');
    lastCallAt = callAt;
    let isNew = false;
    while (position < ended.length && endAt(transactions, intAt(ended, position)) < callAt) {
      if (!isNew) timeNode = nextTimeNode(builder, timeNode);
      isNew = true;
      builder.addEdge(intAt(ended, position), timeNode, realtime, 0);
      position += 1;
    }
    if (timeNode >= 0) builder.addEdge(timeNode, transaction, via, 0);
  }
}

function nextTimeNode(builder: GraphBuilder, timeNode: number): number {
  const next = builder.addNode();
  if (timeNode >= 0) builder.addEdge(timeNode, next, via, 0);
  return next;
}

function endedInOrder(transactions: Transactions): Int32Array {
  const numbers = new Int32Array(transactions.operations.length);
  let count = 0;
  for (let transaction = 0; transaction < numbers.length; transaction += 1) {
    if (!isOk(transactions, transaction)) continue;
    numbers[count] = transaction;
    count += 1;
  }
  return numbers
    .subarray(0, count)
    .sort((one, other) => endAt(transactions, one) - endAt(transactions, other));
}

function endAt(transactions: Transactions, transaction: number): number {
  return itemAt(transactions.operations, transaction).endAt;
}
