import { z } from 'zod';
import type { FedLog } from '../backup/log-feed.ts';
import type { BackupLeases } from '../cluster/backup-leases.ts';
import { backupReportSchema } from '../cluster/backup-records.ts';
import { type CheckHost, isCompareRequest } from './check-routes.ts';
import { badRequest, type Handler, refused } from './route.ts';

/** `POST /backup/lease`: a backup process asks for the lease of its target, or renews it. */
export function backupLeaseRoute(
  leases: BackupLeases,
  log: Pick<FedLog, 'status'> | undefined,
): Handler {
  return (request, reply) => {
    const report = backupReportSchema.safeParse(request.body);
    return report.success
      ? leases.take(report.data, log?.status.commitIndex)
      : badRequest(reply, z.prettifyError(report.error));
  };
}

/** `POST /backup/forget`: this node stops reporting a backup that is no longer made. */
export function forgetBackupRoute(leases: BackupLeases): Handler {
  return async ({ body }, reply) => {
    const { data } = z.object({ target: z.string() }).safeParse(body);
    if (data === undefined) return badRequest(reply, 'the body is {"target": "NAME"}');
    const message = await leases.forget(data.target);
    return message === null ? {} : refused(reply, 409, message);
  };
}

/** The steps of a comparison that only read this node's data. */
const readingSteps: readonly string[] = [
  'begin',
  'lead',
  'view',
  'objects',
  'pages',
  'nextKey',
  'hash',
  'progress',
  'end',
];

/** `POST /backup/checksums`: one step of computing the checksums that prove a backup. */
export function checksumsRoute(host: CheckHost): Handler {
  return ({ body }, reply) =>
    isCompareRequest(body) && readingSteps.includes(body.name)
      ? host.compare(body)
      : badRequest(
          reply,
          `the body is {"name", "session", "with"}; name is one of ${readingSteps.join(', ')}`,
        );
}
