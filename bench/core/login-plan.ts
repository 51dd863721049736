/** The requests of `slices/requests.lua`: one read, or seven statements, in a new connection. */
export const loginTests = ['login', 'page'] as const;
export type LoginTest = (typeof loginTests)[number];

export const loginClients = 8;
/** As many as a hosting provider has. */
export const manyAccounts = 10_000;

export const loginContenders = {
  leader: 'binraft',
  follower: 'binraft-forwarded',
  crowded: 'binraft-accounts',
  router: 'group-router',
  haproxy: 'haproxy',
} as const;
