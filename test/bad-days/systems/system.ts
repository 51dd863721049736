import type { Connection } from 'mysql2/promise';
import type { QueuedDisk } from '../../support/queued-disk.ts';
import type { Volume } from '../../support/volume.ts';

/** How the systems of a day differ from the defaults. */
export interface Setup {
  /** Sections of `node.yaml`. */
  readonly settings?: Readonly<Record<string, object>>;
  /** Arguments that give the plain server the same settings. */
  readonly plainOptions?: readonly string[];
  readonly declaredMembers?: number;
  readonly mysqlSeries?: string;
  /** The servers present the certificate of `certificateFiles`. */
  readonly hasOwnCertificate?: boolean;
  readonly hasMovableClocks?: boolean;
  /** A day can limit the IOPS of the volumes. */
  readonly hasQueuedDisks?: boolean;
}

/** A machine with one MySQL server, whose data and temporary files are on one volume. */
export interface Host {
  readonly id: string;
  readonly address: string;
  /** A plain server has one port for both. */
  readonly ports: { readonly readWrite: number; readonly readOnly: number };
  readonly volume: Volume | QueuedDisk;
  readonly mountPoint: string;
  /** Aborts when the host has vanished, and its clients' timeouts have passed. */
  readonly givenUp?: AbortSignal;
  /** The process that a service manager starts and signals; null while it is not running. */
  servicePid(): number | null;
  connectRoot(): Promise<Connection>;
}

/** A plain MySQL, or a cluster. A process that exits is started again. */
export interface System {
  readonly name: 'plain' | 'binraft';
  /** Holds `app.password`, `administrator.password` and the logs. It is on no host's volume. */
  readonly directory: string;
  /** The remaining hosts, the primary first. Rejects with what is wrong unless all is healthy. */
  healthyHosts(): Promise<readonly [Host, ...Host[]]>;
}
