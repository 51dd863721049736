import { latin1 } from '../../base/bytes.ts';
import type { LoginSecret } from '../core/login/password-capture.ts';
import type { SessionRecord } from '../core/session-types.ts';
import { userOf } from './login-name.ts';
import type { DialogueLogin } from './server-dialogue.ts';
import type { SessionHost } from './session-host.ts';

/**
 * Returns the credentials of a moved session: the secret from the former primary's node, or else
 * the one from a password file. Returns null if there is neither.
 */
export function movedLogin(
  { choices, name }: SessionRecord,
  secret: LoginSecret | undefined,
  host: Pick<SessionHost, 'passwordOf'>,
): Pick<DialogueLogin, 'account' | 'user'> | null {
  const user = userOf({ bytes: name, collation: choices.characterSet, isChange: false });
  const password = secret === undefined ? host.passwordOf(user) : latin1(secret.password);
  if (password === null) return null;
  const nativeHash = secret?.nativeHash === undefined ? undefined : latin1(secret.nativeHash);
  return { user, account: { user: name, password, nativeHash, takesOlderPlugins: true } };
}
