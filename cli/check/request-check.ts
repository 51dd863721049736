import { OperationalError } from '../../base/errors.ts';
import { addressText } from '../../base/host.ts';
import type { CheckReport } from '../../mysql-bridge/consistency/compare/check-report.ts';
import type { CheckLine } from '../../node/admin/check-routes.ts';
import type { AdminAddress } from '../client/admin-client.ts';
import { AdminUnreachableError, askNode, refusalOf } from '../client/admin-client.ts';

/**
 * Asks a node to compare the data of all nodes. Rejects with ADMIN_UNREACHABLE, or ADMIN_REFUSED.
 */
export function requestCheck(
  address: AdminAddress,
  tables: readonly string[],
  onShare: (share: number) => void,
): Promise<CheckReport> {
  return requestReport(address, { path: '/check', body: { tables }, verb: 'compare' }, onShare);
}

/** Has all replicas reseeded that differ from the primary `keep`. Rejects as `requestCheck`. */
export function requestRepair(
  address: AdminAddress,
  keep: string,
  onShare: (share: number) => void,
): Promise<CheckReport> {
  return requestReport(address, { path: '/repair', body: { keep }, verb: 'repair' }, onShare);
}

async function requestReport(
  address: AdminAddress,
  { path, body, verb }: { readonly path: string; readonly body: object; readonly verb: string },
  onShare: (share: number) => void,
): Promise<CheckReport> {
  const endpoint = addressText(address.host, address.port);
  const response = await askNode(address, path, { body });
  // A witness and a node in degraded mode have no such route.
  if (response.status === 404) {
    const message = `the node at ${endpoint} runs no MySQL, so it cannot ${verb}; ask another one`;
    throw new OperationalError('ADMIN_REFUSED', message);
  }
  if (!response.ok) throw await refusalOf(response);
  try {
    for await (const line of linesOf(response)) {
      const event = JSON.parse(line) as CheckLine;
      if ('report' in event) return event.report;
      if ('fault' in event) throw new OperationalError('ADMIN_REFUSED', event.fault);
      onShare(event.progress.share);
    }
  } catch (thrown) {
    if (thrown instanceof OperationalError) throw thrown;
    throw new AdminUnreachableError(endpoint, thrown);
  }
  throw new AdminUnreachableError(endpoint, new Error('it stopped before the end'));
}

async function* linesOf({ body }: Response): AsyncGenerator<string> {
  let rest = '';
  for await (const chunk of (body ?? new ReadableStream()).pipeThrough(new TextDecoderStream())) {
    const lines = `${rest}${chunk}`.split('\n');
    rest = lines.pop() ?? '';
    yield* lines;
  }
}
