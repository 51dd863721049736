import { readFileSync, readlinkSync } from 'node:fs';

/** PF_EXITING of `include/linux/sched.h`, in the flags of /proc/PID/stat (proc(5)). */
const exitingFlag = 0x4;
/** Fields are counted from the state, which follows the name. A name may contain spaces. */
const flagsField = 6;
const exitCodeField = 49;

/**
 * Whether a child has begun to exit. Linux first frees its memory, then closes its connections, and
 * then tells its parent. False where there is no /proc.
 */
export function isEnding(pid: number): boolean {
  const fields = statFields(pid);
  return fields[0] === 'Z' || (Number(fields[flagsField]) & exitingFlag) !== 0;
}

/** Whether a child has begun to exit, and is known to do so by a signal or with an error status. */
export function isCrashing(pid: number): boolean {
  return isEnding(pid) && Number(statFields(pid)[exitCodeField]) > 0;
}

/** Whether the working directory of a child was deleted. For mysqld, that is its data directory. */
export function hasLostDirectory(pid: number): boolean {
  try {
    return readlinkSync(`/proc/${pid}/cwd`).endsWith(' (deleted)');
  } catch {
    return false;
  }
}

/** Reads the file of the main thread, because that of the process adds up all threads. */
function statFields(pid: number): readonly string[] {
  try {
    const stat = readFileSync(`/proc/${pid}/task/${pid}/stat`, 'utf8');
    return stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  } catch {
    return [];
  }
}
