import { ignoringError, type ReplayCase } from '../replay-case.ts';

// The source rewrites account statements before it logs them. Accounts outlive the schema of a
// case, so each case has names of its own.

export const accountCases: readonly ReplayCase[] = [
  {
    name: 'CREATE USER … REQUIRE ISSUER with an apostrophe',
    statements: ["CREATE USER issued REQUIRE ISSUER '/O=O''Neil'"],
  },
  {
    name: 'ALTER USER to an empty password',
    statements: [
      "CREATE USER emptied IDENTIFIED BY 'secret'",
      "ALTER USER emptied IDENTIFIED BY ''",
    ],
  },
  {
    name: 'ALTER USER of a locked account',
    report: 'https://bugs.mysql.com/bug.php?id=76911',
    statements: ['CREATE USER barred ACCOUNT LOCK', 'ALTER USER barred PASSWORD EXPIRE'],
  },
  {
    name: 'GRANT that fails for one of two accounts',
    report:
      'https://www.psce.com/en/blog/2013/04/09/granting-privileges-may-break-replication-in-mysql-5-6-10/',
    statements: ['CREATE USER present', ...ignoringError('GRANT SELECT ON * TO present, absent')],
  },
  {
    name: 'GRANT on a column with an accent, in a latin1 session',
    statements: [
      'SET NAMES latin1',
      'CREATE TABLE t (`größe` INT PRIMARY KEY)',
      'CREATE USER measurer',
      'GRANT SELECT (`größe`) ON t TO measurer',
    ],
  },
];
