import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { assert } from '../../../base/assert.ts';
import { replaceFileSync } from '../../../base/durable-files.ts';
import type { Day } from '../day.ts';
import { failureOf, runAll, testPassword } from '../sql.ts';
import { inParallel, staysReady, switchOver, switchoverPause } from './common.ts';

// Logins, and changes of passwords.

const newPassword = 'a-new-password';

export const accountDays: readonly Day[] = [
  {
    name: 'emoji-login',
    story: 'For 3 s, four clients keep logging in with an emoji in their user name',
    async trouble(scene) {
      const end = AbortSignal.timeout(3000);
      const refusals: string[] = [];
      await inParallel(4, async () => {
        while (!end.aborted) {
          const refusal = await failureOf(scene.connect('bob😀'));
          assert(refusal !== null, 'the login is refused');
          refusals.push(refusal);
          await delay(20);
        }
      });
      return `${refusals.length} refusals: ${refusals[0]}`;
    },
  },
  {
    name: 'password-history',
    story:
      'The account `app` has `PASSWORD HISTORY 3`, and [its password is changed](../operating/passwords.md)',
    async trouble(scene) {
      const dba = await scene.connect('administrator');
      const old = scene.passwordOf('app');
      await runAll(dba, [
        'ALTER USER app PASSWORD HISTORY 3',
        `ALTER USER app IDENTIFIED BY '${newPassword}' RETAIN CURRENT PASSWORD`,
      ]);
      replaceFileSync(join(scene.system.directory, 'app.password'), `${newPassword}\n`);
      await staysReady(scene, 5000);
      await dba.query('ALTER USER app DISCARD OLD PASSWORD');
      await scene.connect('app');
      const refusal = await failureOf(scene.connect('app', { password: old }));
      assert(refusal !== null, 'the old password is refused');
      return `the old password: ${refusal}`;
    },
  },
  {
    name: 'discarded-password',
    story:
      'An account locks after three failed logins. Five of its sessions have used a password that is then discarded, and a switchover follows',
    allowances: [switchoverPause],
    async trouble(scene) {
      const dba = await scene.connect('administrator');
      await runAll(dba, [
        `CREATE USER careful IDENTIFIED BY '${testPassword}' FAILED_LOGIN_ATTEMPTS 3 PASSWORD_LOCK_TIME 1`,
        `ALTER USER careful IDENTIFIED BY '${newPassword}' RETAIN CURRENT PASSWORD`,
      ]);
      const sessions = await inParallel(5, () => scene.connect('careful'));
      await dba.query('ALTER USER careful DISCARD OLD PASSWORD');
      const switchover = await switchOver(scene);
      await Promise.all(sessions.map((session) => failureOf(session.query('DO 1'))));
      await scene.connect('careful', { password: newPassword });
      return `${switchover}; the account is not locked`;
    },
  },
  {
    name: 'empty-password',
    story: 'On MySQL 8.4, an account without privileges gives itself an empty password',
    setup: { mysqlSeries: '8.4' },
    async trouble(scene) {
      await (await scene.connect('nobody')).query("ALTER USER USER() IDENTIFIED BY ''");
      await staysReady(scene, 8000);
      await scene.connect('nobody', { password: '' });
      return 'the empty password works';
    },
  },
];
