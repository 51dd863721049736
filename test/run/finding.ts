// A search that picks its own input (fresh seeds, a sample of mutations) can find a fault that the
// commit under test did not cause. It prints a finding, which the run lists apart from its verdict.

const prefix = 'finding: ';

export function printFinding(text: string): void {
  process.stdout.write(`${prefix}${text.replaceAll('\n', ' ')}\n`);
}

export function findingsIn(output: string): readonly string[] {
  const lines = output.split('\n').filter((line) => line.startsWith(prefix));
  return lines.map((line) => line.slice(prefix.length));
}
