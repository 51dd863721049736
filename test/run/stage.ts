/** One command of a test run. Stages run one at a time. */
export interface Stage {
  readonly name: string;
  /** A program with its arguments, or the arguments of `vitest run`. */
  readonly command:
    | { readonly program: readonly string[] }
    | { readonly vitest: readonly string[] };
  /** Each test file is a part of its own. Otherwise the whole stage is one part. */
  readonly hasFileParts?: boolean;
  /** The run ends if this stage fails, because later stages would report the same fault. */
  readonly isPrerequisite?: boolean;
  /** The MySQL series for this stage, if not the MySQL of the run. */
  readonly mysqlSeries?: string;
  readonly environment?: Readonly<Record<string, string>>;
}
