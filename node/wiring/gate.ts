import type { ClientGate } from '../../mysql-bridge/replication/role/bridge-parts.ts';
import type { NodeProxy } from '../../proxy/index.ts';
import type { HoldOptions, HoldOutcome } from '../../proxy/proxy-api.ts';
import type { Blocker } from '../cluster/blockers.ts';
import type { SwitchoverHold } from '../switchover-hold.ts';

/** Lets the bridge control the proxy, and remembers whether responses may leave this node. */
export class NodeGate implements ClientGate {
  readonly #proxy: NodeProxy;
  readonly #hold: SwitchoverHold;
  readonly #onChange: (term: number | null) => void;
  #isOpen = false;

  /** `onChange` gets the term in which the gate opened, or null when it closed. */
  constructor(proxy: NodeProxy, hold: SwitchoverHold, onChange: (term: number | null) => void) {
    this.#proxy = proxy;
    this.#hold = hold;
    this.#onChange = onChange;
  }

  get isOpen(): boolean {
    return this.#isOpen;
  }

  openGate(term: number): void {
    this.#isOpen = true;
    this.#proxy.openGate(term);
    this.#onChange(term);
  }

  closeGate(reason: string): void {
    this.#isOpen = false;
    this.#proxy.closeGate(reason);
    this.#hold.end();
    this.#onChange(null);
  }

  renewPermissions(untilMs: number): void {
    this.#proxy.renewPermissions(untilMs);
  }

  endLocalReadOnlySessions(): Promise<void> {
    return this.#proxy.endLocalReadOnlySessions();
  }

  endReaders(connectionIds: readonly number[]): void {
    this.#proxy.endReaders(connectionIds);
  }

  async blockers(): Promise<readonly Blocker[]> {
    return this.#isOpen ? await this.#hold.blockers() : [];
  }

  holdStatements(options: HoldOptions): Promise<HoldOutcome> {
    return this.#hold.begin(options);
  }

  releaseStatements(outcome: 'aborted' | 'handed-over'): void {
    this.#hold.end();
    this.#proxy.releaseStatements(outcome);
  }
}
