import type { ReplayCase } from '../replay-case.ts';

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
];
