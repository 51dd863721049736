import type { Application } from './application.ts';
import { mediawiki } from './mediawiki.ts';
import { wordpress } from './wordpress.ts';
import { zabbix } from './zabbix.ts';

export const applications: readonly Application[] = [wordpress, mediawiki, zabbix];

/** Without names, all are chosen. */
export function chosenApplications(names: readonly string[]): readonly Application[] {
  return applications.filter(({ name }) => names.length === 0 || names.includes(name));
}
