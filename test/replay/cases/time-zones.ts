import type { ReplayCase } from '../replay-case.ts';

// An applier computes generated columns, functional indexes and CHECK constraints again. The binary
// log has at most one time zone for a transaction, and only if its first write used one.

function sales(clause = 'day DATE AS (DATE(at)) STORED'): readonly string[] {
  return [
    'CREATE TABLE other (id INT PRIMARY KEY)',
    `CREATE TABLE sale (id INT PRIMARY KEY, at TIMESTAMP NULL, ${clause})`,
  ];
}

const tokyo = "SET time_zone = '+09:00'";
const lima = "SET time_zone = '-05:00'";
const otherWrite = 'INSERT INTO other VALUES (1)';
/** In Tokyo, this is a day later than in UTC. */
const earlySale = "INSERT INTO sale (id, at) VALUES (1, '2026-01-02 01:00')";
/** In Lima, this is a day earlier than in UTC. */
const lateSale = "INSERT INTO sale (id, at) VALUES (2, '2026-01-01 23:00')";

function afterOtherWrite(...statements: readonly string[]): readonly string[] {
  return ['BEGIN', otherWrite, ...statements, 'COMMIT'];
}

export const timeZoneCases: readonly ReplayCase[] = [
  {
    name: 'Stored column computed from a TIMESTAMP, in the second write of a transaction',
    statements: [...sales(), tokyo, ...afterOtherWrite(earlySale)],
  },
  {
    name: 'Unique key on a column computed from a TIMESTAMP',
    statements: [
      ...sales('day DATE AS (DATE(at)) STORED UNIQUE'),
      tokyo,
      ...afterOtherWrite(earlySale, lateSale),
    ],
  },
  {
    name: 'CHECK on a TIMESTAMP',
    statements: [...sales('CHECK (HOUR(at) < 9)'), tokyo, ...afterOtherWrite(earlySale)],
  },
  {
    name: 'Unique functional index on a TIMESTAMP',
    statements: [...sales('UNIQUE ((DATE(at)))'), tokyo, ...afterOtherWrite(earlySale, lateSale)],
  },
  {
    name: 'TIMESTAMP computed from a DATETIME',
    statements: [
      'CREATE TABLE other (id INT PRIMARY KEY)',
      'CREATE TABLE sale (id INT PRIMARY KEY, at DATETIME, instant TIMESTAMP AS (at) STORED)',
      tokyo,
      ...afterOtherWrite(earlySale),
    ],
  },
  {
    name: 'Time zone changed inside a transaction',
    statements: [...sales(), tokyo, 'BEGIN', earlySale, lima, lateSale, 'COMMIT'],
  },
  {
    name: 'Time zone changed and restored inside a procedure',
    statements: [
      ...sales(),
      `CREATE PROCEDURE sell() BEGIN ${tokyo}; ${earlySale}; SET time_zone = DEFAULT; END`,
      ...afterOtherWrite('CALL sell()'),
    ],
  },
  {
    name: 'Time zone changed and restored inside a trigger',
    statements: [
      ...sales(),
      `CREATE TRIGGER sell AFTER INSERT ON other FOR EACH ROW
        BEGIN ${tokyo}; ${earlySale}; ${lima}; ${lateSale}; SET time_zone = DEFAULT; END`,
      otherWrite,
    ],
  },
  {
    name: 'Time zone set by a SET_VAR hint',
    statements: [
      ...sales(),
      ...afterOtherWrite(earlySale.replace('INTO', "/*+ SET_VAR(time_zone = '+09:00') */ INTO")),
    ],
  },
  {
    name: 'Time zone left in the applier by an earlier transaction',
    statements: [
      ...sales(),
      tokyo,
      earlySale,
      'SET time_zone = DEFAULT',
      ...afterOtherWrite(lateSale),
    ],
  },
  {
    name: 'UPDATE of another column in another time zone',
    statements: [...sales(), tokyo, earlySale, lima, 'UPDATE sale SET id = 5'],
  },
  {
    name: 'DELETE in another time zone, from a table without a primary key',
    statements: [
      'CREATE TABLE sale (id INT, at TIMESTAMP NULL, day DATE AS (DATE(at)) STORED)',
      tokyo,
      earlySale,
      lima,
      lateSale,
      'DELETE FROM sale WHERE id = 1',
    ],
  },
];
