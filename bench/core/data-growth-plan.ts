/** A database at which the routine actions are measured. */
export interface DataSize {
  readonly name: string;
  readonly title: string;
  /** The rows of the one large table. */
  readonly mebibytes: number;
  /** The number of small tables. */
  readonly tables: number;
}

/** The second and the third size each differ from the first in one way. */
export const dataSizes = [
  { name: 'small', title: '200 MiB, 500 tables', mebibytes: 200, tables: 500 },
  { name: 'more-data', title: '2 GiB, 500 tables', mebibytes: 2048, tables: 500 },
  { name: 'more-tables', title: '200 MiB, 5,000 tables', mebibytes: 200, tables: 5000 },
] as const satisfies readonly DataSize[];

export const dataActions = {
  quiet: 'quiet period',
  failover: 'failover',
  repair: 'repair of one small table',
  newNode: 'new node',
  backup: 'backup',
} as const;
