/**
 * The role by which the administrator has CONNECTION_ADMIN, and so may end other sessions. MySQL
 * exempts a connection from the limit on the size of a row if it has that privilege at its login.
 * So this is not a default role, and the proxy activates it right after the login.
 */
export const killRole = 'binraft-kill';

/**
 * The role that may apply row events, and also choose GTIDs. It is active only in `binraft import
 * --follow`, and in a session that loads the output of mysqlbinlog.
 */
export const importRole = 'binraft-import';
