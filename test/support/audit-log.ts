import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { type AuditBatch, type AuditRecord, auditLines } from '../../base/audit-record.ts';
import { SystemClock } from '../../base/clock.ts';
import { silentLogger } from '../../base/logger.ts';
import { AuditLog, type AuditLogOptions } from '../../node/audit/audit-log.ts';
import { RotatingFile } from '../../node/audit/rotating-file.ts';
import { RunningFile } from '../../node/audit/running-file.ts';
import { dataPath } from '../../node/directory/layout.ts';
import { type AuditLine, parseAuditLines } from './audit-lines.ts';
import { until } from './eventually.ts';

/** An audit log in its default place in this data directory. */
export function openAuditLog(directory: string, options: Partial<AuditLogOptions> = {}): AuditLog {
  return new AuditLog({
    node: 'n1',
    everyStatementOf: [],
    destination: new RotatingFile(dataPath(directory, 'auditLog'), 1024 ** 3),
    runningFile: new RunningFile(dataPath(directory, 'auditRunning')),
    clock: new SystemClock(),
    logger: silentLogger,
    ...options,
  });
}

export function untilWritten(log: AuditLog): Promise<void> {
  return until(() => log.counts.queued === 0, 'the queue of the audit log is empty');
}

export function readAuditLog(directory: string, name = 'audit.log'): AuditLine[] {
  const path = join(dataPath(directory, 'audit'), name);
  return existsSync(path) ? parseAuditLines(readFileSync(path, 'utf8')) : [];
}

export function changeLines(statement: string, outcome: AuditRecord['outcome'] = 'ok'): string {
  const who = { port: 'read-write', session: '1', account: 'app', client: '10.0.0.9:5' } as const;
  return auditLines('n1', { audit: 'change', timeMs: 0, ...who, statement, outcome });
}

/** What a worker of the proxy sends after these statements have succeeded. */
export function batchOf(...statements: readonly string[]): AuditBatch {
  const lines = statements.map((statement) => changeLines(statement)).join('');
  return { lines, count: statements.length, lost: 0, running: null };
}
