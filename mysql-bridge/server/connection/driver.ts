import * as callbacks from 'mysql2';
import * as promises from 'mysql2/promise';

// Every connection of the driver mysql2 is opened here, because two of its defaults do not suit us.

/**
 * A login without TLS needs the server's public key. The callers go without TLS on this host, and
 * where the TLS mode allows it: the default, PREFERRED, does so if a source offers no TLS.
 */
const defaults: callbacks.ConnectionOptions = { allowPublicKeyRetrieval: true };

export async function createConnection(
  options: promises.ConnectionOptions,
): Promise<promises.Connection> {
  const opened = await promises.createConnection({ ...defaults, ...options });
  keepCharacterSet((opened as unknown as { connection: callbacks.Connection }).connection);
  return opened;
}

/** The same with the driver's callback interface, which can stream rows. */
export function createStreamingConnection(
  options: callbacks.ConnectionOptions,
): callbacks.Connection {
  const connection = callbacks.createConnection({ ...defaults, ...options });
  keepCharacterSet(connection);
  return connection;
}

/**
 * After any statement whose text contains SET NAMES, also inside a value, the driver would ask for
 * the session's character set and encode in that. This would encode the bytes of a dump a second
 * time, and end a session whose character set the driver lacks. It has no option against that.
 * A session that wants the driver to follow its character set uses session tracking.
 */
function keepCharacterSet(connection: callbacks.Connection): void {
  Object.defineProperty(connection, '_clientCharsetUnknown', {
    get: () => false,
    set: () => undefined,
  });
}
