/** One command of a test run. */
export interface Stage {
  readonly name: string;
  /** A stage of the background that must have ended before this one starts. */
  readonly after?: string;
  /** A program with its arguments, or the arguments of `vitest run`. */
  readonly command:
    | { readonly program: readonly string[] }
    | { readonly vitest: readonly string[] };
}

/** The stages of one list run one after the other. */
export interface Plan {
  /** These are cheap, and the run ends when one of them fails. */
  readonly first: readonly Stage[];
  readonly main: readonly Stage[];
  /** These only compute. They run beside `main`, on the processor time that it leaves unused. */
  readonly background: readonly Stage[];
}

function script(name: string, command: string): Stage {
  const [scriptName = '', ...args] = command.split(' ');
  return { name, command: { program: ['npm', 'run', '--silent', scriptName, '--', ...args] } };
}

function projects(name: string, names: readonly string[], more: readonly string[] = []): Stage {
  return { name, command: { vitest: [...names.map((each) => `--project=${each}`), ...more] } };
}

const cheap = [script('check', 'check'), projects('unit', ['unit', 'proof'])];
/** Node's own loader. Through Vite's, every call of an imported function is slower. */
const nativeImports = ['--experimental.viteModuleRunner=false', '--experimental.nodeLoader=false'];
const simulation = projects('simulation', ['simulation'], nativeImports);
const smokeTests = ['kill-leader', 'sql-guard', 'transfer'].map(
  (name) => `test/e2e/${name}.test.ts`,
);

export const plans: Readonly<Record<string, Plan>> = {
  quick: {
    first: cheap,
    main: [projects('smoke', ['e2e'], smokeTests)],
    background: [simulation],
  },
  all: {
    first: cheap,
    main: [
      // One cluster under faults leaves more than a core unused, so the simulation runs meanwhile.
      projects('faults', ['faults']),
      // These may leave no processor time at all, and vitest would run into its own time-outs.
      { ...projects('servers', ['e2e', 'integration']), after: simulation.name },
    ],
    background: [
      simulation,
      script('mutations', 'test:mutations --sample 3 --cpu-seconds 40 --jobs 1'),
      script('fresh seeds', 'test:fresh-seeds'),
    ],
  },
  long: {
    first: [script('check', 'check')],
    main: [
      script('raft seeds', 'simulate --scenario raft --seeds 5000 --jobs 2'),
      script('cluster seeds', 'simulate --scenario cluster --seeds 3000 --jobs 2'),
      script('mutations', 'test:mutations'),
      script('SQL generator', 'test:oracle --minutes 20'),
      script('faults', 'test:faults --minutes 60'),
      script('faults with a backup', 'test:faults --minutes 5 --backup'),
    ],
    background: [],
  },
};
