/**
 * Lets the process exit although a call in the thread pool never returns, as on a network file
 * system that is down. Node would wait for that thread. `execve` ends it, and keeps the exit
 * status. Call this last, because later listeners for `exit` do not run.
 */
export function abandonThreadsAtExit(): void {
  process.on('exit', (status) => process.execve?.('/bin/sh', ['sh', '-c', `exit ${status}`], {}));
}
