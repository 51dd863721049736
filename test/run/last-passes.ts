// The text of `test/LAST-PASSED.md`, and the choice of long parts that follows from it. Pure.

export interface LastPass {
  readonly commit: string;
  /** When the run ended, as `2027-01-05 14:30`, in UTC. */
  readonly at: string;
  readonly minutes: number;
}

/** By the name of the part. A part that has never passed is absent. */
export type LastPasses = ReadonlyMap<string, LastPass>;

const heading = `# When each long part last passed

\`npm run test:long\` and \`npm run test:gate\` write this table when a part passes on an unchanged checkout, with the default
MySQL and deadlines. [The release gate](../CONTRIBUTING.md#the-release-gate) chooses its parts from it.

| part | commit | ended (UTC) | minutes |
|---|---|---|--:|
`;

const rowPattern = /^\| (\S+) \| `([0-9a-f]+)` \| ([\d :-]+) \| (\d+) \|$/gm;

export function parseLastPasses(text: string): LastPasses {
  return new Map(
    [...text.matchAll(rowPattern)].map(([, part = '', commit = '', at = '', minutes]) => [
      part,
      { commit, at, minutes: Number(minutes) },
    ]),
  );
}

/** Has a row for each of `parts`, and for no other. */
export function lastPassesText(parts: readonly string[], passes: LastPasses): string {
  const rows = parts.toSorted().map((part) => {
    const pass = passes.get(part);
    return pass === undefined
      ? `| ${part} | none | | |\n`
      : `| ${part} | \`${pass.commit}\` | ${pass.at} | ${pass.minutes} |\n`;
  });
  return heading + rows.join('');
}

/** The parts that have never passed, and the third of the others that passed longest ago. */
export function dueParts(parts: readonly string[], passes: LastPasses): readonly string[] {
  const atOf = (part: string): string => passes.get(part)?.at ?? '';
  const oldestFirst = parts
    .filter((part) => passes.has(part))
    .sort((one, other) => atOf(one).localeCompare(atOf(other)));
  return [
    ...parts.filter((part) => !passes.has(part)),
    ...oldestFirst.slice(0, Math.ceil(oldestFirst.length / 3)),
  ];
}
