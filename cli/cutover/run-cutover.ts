import type { Clock } from '../../base/clock.ts';
import { quoteName } from '../../base/quote-name.ts';
import { isAtLeast, type SslServer } from '../../mysql-bridge/server/client/ssl-mode.ts';
import type { ImportTarget } from '../import/cluster-connection.ts';
import { ClusterSession } from '../import/cluster-session.ts';
import { quotedAccount } from '../import/core/accounts.ts';
import { endWayBack, isAtRest, settle } from '../import/core/cutover-steps.ts';
import { cutoverRefused, ImportError } from '../import/errors.ts';
import { accountLockSql, readOnlySql } from '../import/move/cluster-fence.ts';
import {
  type CutoverChoices,
  holdCommandLock,
  isImportRunning,
  requestCutover,
} from '../import/move/cutover-request.ts';
import { forgetMove, type MoveRecord, readMove } from '../import/move/move-record.ts';
import { handOver } from '../import/move/recorded-actions.ts';
import type { RunSql } from '../import/move/sql.ts';
import { runSteps, type StepOptions } from '../import/move/step-runner.ts';
import { dropWayBackAccount, monitorUser } from '../import/move/way-back-channel.ts';
import { OldServer, type OldServerAddress } from '../import/old-server.ts';
import type { Terminal } from '../text/terminal.ts';
import { returnToSource } from './go-back.ts';

export interface CutoverOptions extends CutoverChoices {
  readonly goal: 'cluster' | 'back' | 'finish';
  /** Go back without a comparison, or finish without the source. */
  readonly isForced: boolean;
}

export interface CutoverShell {
  readonly terminal: Terminal;
  readonly clock: Clock;
  readonly target: ImportTarget;
  /** The TLS options of this command. Without them, those of the import apply. */
  readonly sourceSsl: Pick<SslServer, 'ssl' | 'sslIdentity'>;
  withPassword(source: Omit<OldServerAddress, 'password'>): Promise<OldServerAddress>;
}

const pollMs = 200;

/** `binraft cutover`, also with `--back` and `--finish`. */
export async function runCutover(options: CutoverOptions, shell: CutoverShell): Promise<void> {
  using session = new ClusterSession(shell.target, shell.clock);
  await new CutoverCommand(options, shell, (sql) => session.run(sql)).run();
}

class CutoverCommand {
  readonly #options: CutoverOptions;
  readonly #shell: CutoverShell;
  readonly #cluster: RunSql;
  #source: OldServerAddress | null = null;

  constructor(options: CutoverOptions, shell: CutoverShell, cluster: RunSql) {
    this.#options = options;
    this.#shell = shell;
    this.#cluster = cluster;
  }

  async run(): Promise<void> {
    const { goal } = this.#options;
    await holdCommandLock(this.#cluster);
    const move = await this.#settledMove();
    if (move === null && goal === 'finish') this.#print('No move is in progress.');
    else if (move === null)
      throw cutoverRefused(
        'no move is in progress; begin one with binraft import USER@HOST --follow',
      );
    else if (goal === 'finish') await this.#finish(move);
    else if (goal === 'back') await this.#goBack(move);
    else await this.#cutOver(move);
  }

  /** Waits for a cutover that the import is carrying out, and settles one that was interrupted. */
  async #settledMove(): Promise<MoveRecord | null> {
    const { isDryRun, isForced, goal } = this.#options;
    for (;;) {
      const move = await readMove(this.#cluster);
      if (move === null || isAtRest(move.phase)) return move;
      if (['fencing', 'undoing'].includes(move.phase) && (await isImportRunning(this.#cluster))) {
        await this.#shell.clock.delay(pollMs);
        continue;
      }
      if (isDryRun)
        throw cutoverRefused(
          `a cutover was interrupted in the phase "${move.phase}"; run the command without --dry-run`,
        );
      const needsSource = !['opening', 'going-back'].includes(move.phase);
      if (needsSource && isForced && goal === 'finish') return move;
      this.#print(`A cutover was interrupted in the phase "${move.phase}".`);
      if (needsSource) await this.#logIn(move);
      await runSteps(settle(), this.#steps);
    }
  }

  async #cutOver({ phase, source, details }: MoveRecord): Promise<void> {
    if (phase === 'switched' || phase === 'finished')
      this.#print('The cutover is complete: the cluster takes the writes.');
    else if (phase === 'returned')
      throw cutoverRefused(
        `the writes have returned to ${source}; run binraft cutover --finish, and import it again`,
      );
    else if (!(await isImportRunning(this.#cluster)))
      throw cutoverRefused(
        `the source takes the writes, and no import follows it. Run the import of ${source} with --follow again, and then this command`,
      );
    else if (phase === 'copying')
      throw cutoverRefused(
        'the import is still copying; wait until it says that the cluster follows',
      );
    else {
      this.#checkSslOfImport(details.address);
      await requestCutover(this.#cluster, this.#options, this.#shell);
    }
  }

  /** The import carries out the cutover, and must not ignore a protection that was asked for. */
  #checkSslOfImport({ ssl: used }: SslServer): void {
    const { ssl: wanted } = this.#shell.sourceSsl;
    if (used === undefined && this.#options.wayBackSsl !== undefined)
      throw cutoverRefused(
        'the import is too old to verify the way back; stop it, and run it again with this version of binraft',
      );
    if (wanted === undefined) return;
    if (!isAtLeast(used?.mode, wanted.mode) || (wanted.ca !== undefined && wanted.ca !== used?.ca))
      throw cutoverRefused(
        'the cutover uses the connections of the import, which has another --ssl-mode or --ssl-ca; stop the import, and run it again with these options',
      );
  }

  async #goBack(move: MoveRecord): Promise<void> {
    const { phase, source, details } = move;
    if (phase !== 'switched' && phase !== 'finished') this.#print(`${source} takes the writes.`);
    else if (phase === 'finished' || details.wayBack === null)
      throw cutoverRefused(
        `this move has no way back, so ${source} lacks the writes since the cutover`,
      );
    else {
      const address = await this.#logIn(move);
      await returnToSource({
        ...this.#options,
        ...this.#shell,
        address,
        cluster: this.#cluster,
        details,
        schemas: details.wayBack,
      });
    }
  }

  async #finish(move: MoveRecord): Promise<void> {
    const { phase, details } = move;
    if (['copying', 'following'].includes(phase) && (await isImportRunning(this.#cluster)))
      throw cutoverRefused('there has been no cutover. To give up the move, stop the import first');
    if (this.#options.isForced) await dropWayBackAccount(this.#cluster);
    else if (phase === 'switched' && details.wayBack !== null) {
      await this.#logIn(move);
      const ended = await runSteps(endWayBack(), this.#steps);
      if (ended.phase !== 'finished')
        throw new ImportError(
          'CUTOVER_UNDONE',
          `${ended.failure}. The move has not ended; run the same command again`,
        );
    }
    await handOver(this.#cluster, details);
    await forgetMove(this.#cluster);
    this.#print(`The move from ${move.source} has ended.`);
    if (this.#options.isForced)
      this.#print(
        "The source was not changed: check its super_read_only and its channel 'binraft'.",
      );
    for (const line of leftovers(move)) this.#print(line);
  }

  /** Asks for the password once, and finds a wrong one before any step is taken. */
  async #logIn({ details }: MoveRecord): Promise<OldServerAddress> {
    const isFirst = this.#source === null;
    const address = { ...details.address, ...this.#shell.sourceSsl };
    this.#source ??= await this.#shell.withPassword(address);
    using server = await OldServer.open(this.#source);
    if (isFirst) this.#print(`The connection to the source is ${await server.protection()}.`);
    return server.address;
  }

  get #steps(): StepOptions {
    return { ...this.#shell, source: this.#source, print: (line) => this.#print(line) };
  }

  #print(line: string): void {
    this.#shell.terminal.line(line);
  }
}

/** The end of a move deletes no data and lifts no fence, so the operator is told what remains. */
function leftovers({ phase, details }: MoveRecord): readonly string[] {
  const { clusterFence, sourceFence, imported, wayBack } = details;
  if (['switched', 'finishing', 'finished'].includes(phase)) {
    if (sourceFence === null) return [];
    return [
      'The source stays read-only. To use it for something else, run there:',
      ...(sourceFence.isPersisted ? ['  RESET PERSIST IF EXISTS super_read_only;'] : []),
      '  SET GLOBAL read_only = OFF;',
      ...(wayBack === null ? [] : [`  DROP USER IF EXISTS '${monitorUser}';`]),
    ];
  }
  const accounts = imported.accounts.map(quotedAccount).join(', ');
  return [
    'The cluster keeps its outdated copy. To remove it, run there:',
    ...clusterFence.schemas.map((name) => `  ${readOnlySql(name, false)};`),
    ...[...new Set([...imported.schemas, ...clusterFence.schemas])].map(
      (name) => `  DROP SCHEMA IF EXISTS ${quoteName(name)};`,
    ),
    ...(accounts === '' ? [] : [`  DROP USER IF EXISTS ${accounts};`]),
    ...(clusterFence.accounts.length === 0
      ? []
      : [
          'To use the copy instead, unlock its accounts:',
          `  ${accountLockSql(clusterFence.accounts, 'UNLOCK')};`,
        ]),
  ];
}
