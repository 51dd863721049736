import type { Drill } from '../../proxy/core/admission/account-settings.ts';
import type { PortName } from '../../proxy/options.ts';
import type { AccountStatus } from '../../proxy/proxy-api.ts';
import type { OwnProblem } from '../cluster/status/problems.ts';

const faultsMax = 5;

const portTexts: Readonly<Record<PortName, string>> = {
  readWrite: 'its read-write port',
  readOnly: 'its read-only port',
  forwardReadWrite: 'its port for read-write sessions from other nodes',
  forwardReadOnly: 'its port for read-only sessions from other nodes',
};

export interface AccountFacts {
  readonly accounts: readonly AccountStatus[];
  /** Describes the settings of accounts that are wrong. */
  readonly faults: readonly string[];
  readonly fullPorts: readonly PortName[];
  readonly sessionsMax: number;
  /** Settings are equal on all nodes, so only the primary reports what is wrong with them. */
  readonly isPrimary: boolean;
}

/** The problems of accounts and of sessions on this node. Pure. */
export function accountProblems(facts: AccountFacts): readonly OwnProblem[] {
  const problems: OwnProblem[] = facts.fullPorts.map((port) => ({
    code: 'sessions-full',
    text: `${portTexts[port]} has all ${facts.sessionsMax} sessions that proxy.sessionsMax allows`,
  }));
  for (const { user, breaker, settings } of facts.accounts) {
    if (breaker === 'open' || breaker === 'probing') {
      const text = `most recent statements of the account '${user}' timed out, so its circuit breaker is ${breaker}`;
      problems.push({ code: 'breaker-open', text });
    }
    if (settings.drill !== undefined && facts.isPrimary)
      problems.push({ code: 'drill', text: drillText(user, settings.drill) });
  }
  const faults = facts.isPrimary ? facts.faults.slice(0, faultsMax) : [];
  return [...problems, ...faults.map((text) => ({ code: 'account-settings' as const, text }))];
}

function drillText(user: string, { cutAfterCommit = 0, delayMs = 0, until }: Drill): string {
  const percent = Math.round(cutAfterCommit * 1000) / 10;
  return `a drill for the account '${user}' runs until ${until}: it delays statements by ${delayMs} ms, and cuts the connection after ${percent} % of the commits`;
}
