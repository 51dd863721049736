import { type Command, InvalidArgumentError } from 'commander';
import { type DoubtKind, doubtKinds } from '../../restore/doubt-kinds.ts';

export interface AcceptArguments {
  readonly accept?: readonly DoubtKind[];
}

/** Adds the option that gets a restore past a finding by which its data may be wrong. */
export function withAccept(command: Command): Command {
  return command.option(
    '--accept <doubt>',
    'go on despite this doubt, which a refusal has named (repeatable)',
    (text: string, before: readonly DoubtKind[] = []): readonly DoubtKind[] => {
      const kind = doubtKinds.find((known) => known === text);
      if (kind === undefined) throw new InvalidArgumentError(`one of ${doubtKinds.join(', ')}`);
      return [...before, kind];
    },
  );
}
