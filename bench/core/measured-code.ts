/** The code of binraft that a comparison has measured. */
export interface MeasuredCode {
  /** Null in the results of 0.6.0 and earlier, which name only a commit. */
  readonly version: string | null;
  /** Null if the source was not a checkout. */
  readonly commit: string | null;
  /** Whether the source differed from that commit. */
  readonly isChanged: boolean;
}

/** For example `binraft 0.7.0`, or `commit 78ba479d (modified)`. */
export function codeText({ version, commit, isChanged }: MeasuredCode): string {
  const name = version === null ? `commit ${commit ?? 'unknown'}` : `binraft ${version}`;
  return isChanged ? `${name} (modified)` : name;
}
