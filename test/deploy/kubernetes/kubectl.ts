import { run } from '../box.ts';

export function kubectl(...args: readonly string[]): Promise<string> {
  return run(['kubectl', ...args]);
}

export async function apply(items: readonly object[]): Promise<void> {
  const list = { apiVersion: 'v1', kind: 'List', items };
  await run(['kubectl', 'apply', '--filename=-'], JSON.stringify(list));
}

/** Returns the fields that a JSONPath selects in some objects, separated by spaces. */
export function fieldOf(path: string, ...objects: readonly string[]): Promise<string> {
  return kubectl('get', ...objects, `--output=jsonpath={${path}}`);
}
