import { readFileSync } from 'node:fs';
import { lacksDescriptors } from '../../base/descriptors.ts';

/** A process as proc(5) shows it. */
export interface ProcessView {
  readonly parent: number;
  readonly session: number;
  /** Its initial environment, as `NAME=value`. */
  readonly environment: readonly string[];
}

/** Null if the process is gone, or the system has no proc(5). Throws for too many open files. */
export type ReadProcess = (pid: number) => ProcessView | null;

/** npm sets this variable for a script, and the script's children inherit it. */
const scriptVariable = 'npm_lifecycle_event=';
const linesMax = 32;

/**
 * Returns the ancestors of a process up to npm, if npm runs it as a script. When npm dies of SIGHUP
 * or SIGKILL it notifies no child, and its shell forwards no signal, so a change of this list is
 * the only sign. The list is empty if npm is not involved, or if the process was detached into its
 * own session with setsid(1).
 */
export function ancestorsUpToNpm(pid: number, read: ReadProcess): readonly number[] {
  const line: number[] = [];
  let child = read(pid);
  while (child !== null && line.length < linesMax && isScript(child)) {
    const parent = read(child.parent);
    if (line.length === 0 && parent !== null && parent.session !== child.session) break;
    line.push(child.parent);
    child = parent;
  }
  return line;
}

function isScript({ environment }: ProcessView): boolean {
  return environment.some((entry) => entry.startsWith(scriptVariable));
}

/**
 * Whether nohup(1) started the process. Node, and therefore npm, resets the ignored SIGHUP, so the
 * only trace is the variable `_`, in which shells store the path of the program they run.
 */
export function isUnderNohup(pid: number, read: ReadProcess): boolean {
  return [pid, ...ancestorsUpToNpm(pid, read)].some((each) =>
    read(each)?.environment.some((entry) => /^_=(?:.*\/)?nohup$/.test(entry)),
  );
}

export const readProcess: ReadProcess = (pid) => {
  try {
    const stat = readFileSync(`/proc/${pid}/stat`, 'utf8');
    // The name may contain any character. State, parent, group and session follow it.
    const [, parent, , session] = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
    return { parent: Number(parent), session: Number(session), environment: environmentOf(pid) };
  } catch (thrown) {
    if (lacksDescriptors(thrown)) throw thrown;
    return null;
  }
};

/** Returns an empty list for another user's process. */
function environmentOf(pid: number): readonly string[] {
  try {
    return readFileSync(`/proc/${pid}/environ`, 'utf8').split('\0');
  } catch (thrown) {
    if (lacksDescriptors(thrown)) throw thrown;
    return [];
  }
}
