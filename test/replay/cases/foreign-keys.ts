import { ignoringError, type ReplayCase } from '../replay-case.ts';

// An applier checks foreign keys again, and runs their actions again.

const cascade = 'ON DELETE CASCADE ON UPDATE CASCADE';
const setNull = 'ON DELETE SET NULL ON UPDATE SET NULL';

/** Two parents, of which the first has two children. */
function family(actions: string, childKey = 'PRIMARY KEY'): readonly string[] {
  return [
    'CREATE TABLE p (id INT PRIMARY KEY, name VARCHAR(20))',
    `CREATE TABLE c (id INT ${childKey}, p INT, FOREIGN KEY (p) REFERENCES p (id) ${actions})`,
    "INSERT INTO p VALUES (1, 'Ann'), (2, 'Bob')",
    'INSERT INTO c VALUES (1, 1), (2, 1), (3, 2)',
  ];
}

const grandchildren: readonly string[] = [
  `CREATE TABLE g (id INT PRIMARY KEY, c INT, FOREIGN KEY (c) REFERENCES c (id) ${cascade})`,
  'INSERT INTO g VALUES (1, 1), (2, 1), (3, 2), (4, 3)',
];

function tree(actions: string): readonly string[] {
  return [
    `CREATE TABLE t (id INT PRIMARY KEY, up INT, FOREIGN KEY (up) REFERENCES t (id) ${actions})`,
    'INSERT INTO t VALUES (1, NULL), (2, 1), (3, 2), (4, 2), (5, NULL)',
  ];
}

const replaceParent = "REPLACE INTO p VALUES (1, 'Anna')";
const deleteBoth = 'DELETE p, c FROM p LEFT JOIN c ON c.p = p.id WHERE p.id = 1';

export const foreignKeyCases: readonly ReplayCase[] = [
  {
    name: 'REPLACE of a parent, with ON DELETE CASCADE',
    statements: [...family('ON DELETE CASCADE'), replaceParent],
  },
  {
    name: 'REPLACE of a parent, with ON DELETE SET NULL',
    statements: [...family(setNull), replaceParent],
  },
  {
    name: 'REPLACE of a parent, with a foreign key without an action',
    statements: [...family(''), ...ignoringError(replaceParent)],
  },
  {
    name: 'REPLACE of a grandparent',
    statements: [...family(cascade), ...grandchildren, replaceParent],
  },
  {
    name: 'REPLACE that displaces two parents',
    statements: [
      ...family(cascade),
      'ALTER TABLE p ADD UNIQUE (name)',
      "REPLACE INTO p VALUES (1, 'Bob')",
    ],
  },
  {
    name: 'REPLACE in a table that references itself',
    statements: [...tree(cascade), 'REPLACE INTO t VALUES (2, 5)'],
  },
  {
    name: 'UPDATE that changes only the letter case of a referenced key',
    statements: [
      'CREATE TABLE p (id CHAR(2) PRIMARY KEY)',
      `CREATE TABLE c (id INT PRIMARY KEY, p CHAR(2), FOREIGN KEY (p) REFERENCES p (id) ${cascade})`,
      "INSERT INTO p VALUES ('de')",
      "INSERT INTO c VALUES (1, 'de')",
      "UPDATE p SET id = 'DE'",
    ],
  },
  {
    name: 'Upsert that changes a referenced key',
    statements: [
      ...family(cascade),
      "INSERT INTO p VALUES (1, 'x'), (7, 'y') ON DUPLICATE KEY UPDATE id = id + 6",
    ],
  },
  {
    name: 'Ordered UPDATE that cascades to children without a primary key',
    statements: [
      ...family(cascade, ''),
      'INSERT INTO c VALUES (1, 1), (1, 2)',
      'UPDATE p SET id = id + 1 ORDER BY id DESC',
    ],
  },
  {
    name: 'Joined DELETE of a parent and its children',
    report: 'https://bugs.mysql.com/bug.php?id=102586',
    statements: [...family('ON DELETE CASCADE'), deleteBoth],
  },
  {
    name: 'Joined DELETE, with ON DELETE SET NULL',
    statements: [...family(setNull), deleteBoth],
  },
  {
    name: 'Joined DELETE of three generations',
    statements: [
      ...family(cascade),
      ...grandchildren,
      'DELETE p, c, g FROM p LEFT JOIN c ON c.p = p.id LEFT JOIN g ON g.c = c.id WHERE p.id = 1',
    ],
  },
  {
    name: 'Joined DELETE of identical children without a primary key',
    statements: [...family(cascade, ''), 'INSERT INTO c VALUES (1, 1), (1, 1)', deleteBoth],
  },
  {
    name: 'Joined DELETE, twice in a transaction that inserts the rows again',
    statements: [
      ...family(cascade),
      'BEGIN',
      deleteBoth,
      "INSERT INTO p VALUES (1, 'Ann')",
      'INSERT INTO c VALUES (1, 1), (2, 1)',
      deleteBoth,
      'INSERT INTO c VALUES (1, 2)',
      'COMMIT',
    ],
  },
  {
    name: 'Joined UPDATE of a referenced key and of the children',
    statements: [
      ...family(cascade),
      ...ignoringError('UPDATE p LEFT JOIN c ON c.p = p.id SET p.id = p.id + 10, c.id = c.id + 10'),
    ],
  },
  {
    name: 'DELETE of a tree, with ON DELETE CASCADE',
    statements: [...tree(cascade), 'DELETE FROM t WHERE id < 5'],
  },
  {
    name: 'DELETE of a tree, with ON DELETE SET NULL',
    statements: [...tree('ON DELETE SET NULL'), 'DELETE FROM t WHERE id < 4'],
  },
  {
    name: 'DELETE of rows that reference each other',
    statements: [
      ...tree(cascade),
      'UPDATE t SET up = 3 WHERE id = 1',
      ...ignoringError('DELETE FROM t WHERE id = 1'),
    ],
  },
  {
    name: 'DELETE IGNORE whose cascade is refused halfway',
    statements: [
      ...family(cascade),
      'CREATE TABLE g (c INT PRIMARY KEY, FOREIGN KEY (c) REFERENCES c (id))',
      'INSERT INTO g VALUES (2)',
      'DELETE IGNORE FROM p',
    ],
  },
  {
    name: 'UPDATE IGNORE of a referenced key to a duplicate',
    statements: [...family(cascade), 'UPDATE IGNORE p SET id = id + 1'],
  },
  {
    name: 'INSERT of a reference to 0 in a table with AUTO_INCREMENT that references itself',
    statements: [
      `CREATE TABLE cat (id INT AUTO_INCREMENT PRIMARY KEY, parent INT,
        FOREIGN KEY (parent) REFERENCES cat (id))`,
      ...ignoringError('INSERT INTO cat (parent) VALUES (0)'),
      'INSERT INTO cat (parent) VALUES (NULL)',
    ],
  },
  ...['PRIMARY KEY', 'UNIQUE'].map((key) => ({
    name: `DELETE of rows that refer to each other by a ${key} column`,
    statements: [
      `CREATE TABLE person (id INT ${key}, partner INT,
        FOREIGN KEY (partner) REFERENCES person (id) ON DELETE CASCADE)`,
      'INSERT INTO person VALUES (1, NULL), (2, NULL), (3, 2)',
      'UPDATE person SET partner = 3 WHERE id = 2',
      'DELETE FROM person',
    ],
  })),
  {
    name: 'foreign_key_checks changed inside a transaction',
    statements: [
      ...family(cascade),
      'BEGIN',
      'SET foreign_key_checks = 0',
      'DELETE FROM p WHERE id = 1',
      'SET foreign_key_checks = 1',
      'DELETE FROM p WHERE id = 2',
      'COMMIT',
    ],
  },
  {
    name: 'Cascade to a table with an indexed virtual column',
    report: 'https://github.com/MariaDB/server/pull/1741',
    statements: [
      ...family(cascade),
      'ALTER TABLE c ADD twice INT AS (id * 2), ADD INDEX (twice)',
      'UPDATE p SET id = 3 WHERE id = 2',
      'DELETE FROM p WHERE id = 1',
    ],
  },
];
