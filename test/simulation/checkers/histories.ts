import type { History } from '../../../cli/check-history/history.ts';
import { createListAppendModel } from '../../../cli/check-history/list-append/list-append-model.ts';
import { createBank } from '../../../cli/check-history/models/bank.ts';
import { createCasRegister } from '../../../cli/check-history/models/register.ts';
import { createSetFull } from '../../../cli/check-history/models/set-full.ts';
import type { CheckLimits, Model, Verdict } from '../../../cli/check-history/verdict.ts';
import { accountBalance, accounts } from '../clients/workloads.ts';
import type { Simulation } from '../kernel/simulation.ts';
import type { Histories } from '../node/cluster-apps.ts';

/** The history of one run is small. One that exceeds these limits fails the run (C11). */
const limits: CheckLimits = { memoryBytesMax: 256 * 1024 * 1024, stepsMax: 20_000_000 };

interface CheckedHistory {
  readonly rule: string;
  readonly history: History;
  readonly model: Model;
}

/** Checks each history against its model. */
export function checkHistories(simulation: Simulation, histories: Histories): void {
  const bank = createBank({ total: accounts.length * accountBalance });
  const checked: readonly CheckedHistory[] = [
    { rule: 'C1', history: histories.registers.history, model: createCasRegister() },
    {
      rule: 'C2',
      history: histories.lists.history,
      model: createListAppendModel({ consistency: 'strict-serializable' }),
    },
    { rule: 'C4', history: histories.bank.history, model: bank },
    { rule: 'C4', history: histories.staleBank.history, model: bank },
    { rule: 'C5', history: histories.set.history, model: createSetFull() },
  ];
  for (const { rule, history, model } of checked) {
    const verdict = model.check(history.operations, limits);
    if (verdict.kind === 'undecided')
      simulation.violated('C11', `${model.name} is undecided: ${verdict.reason}`);
    if (verdict.kind === 'invalid') simulation.violated(rule, `${model.name}: ${words(verdict)}`);
  }
}

function words({ anomalies }: Extract<Verdict, { readonly kind: 'invalid' }>): string {
  const [first] = anomalies;
  if (first === undefined) return 'invalid';
  const shown = first.operations
    .slice(0, 6)
    .map(
      ({ process, f, input, output, outcome, callAt, endAt }) =>
        `${process} ${f} ${text(input)} ${outcome} ${text(output)} [${callAt}, ${endAt}]`,
    );
  return `${first.name}: ${first.explanation}: ${shown.join(' | ')}`;
}

function text(value: unknown): string {
  const json = JSON.stringify(value, (_, part: unknown) =>
    part instanceof Map ? Object.fromEntries(part) : part,
  );
  return json.length > 120 ? `${json.slice(0, 120)}…` : json;
}
