import { OperationalError } from '../../base/errors.ts';
import { addressText } from '../../base/host.ts';
import { quoteForShell } from '../../base/shell-quote.ts';
import { dialPeer } from '../../node/admin/reach-route.ts';
import { readNodeConfig } from '../../node/config/config.ts';
import { ownMember } from '../../node/config/own-member.ts';
import { adminAddressOf } from '../../node/config/own-node.ts';
import { usualMember } from '../../node/member-book.ts';
import { ensureMember, type MemberShell } from '../members/change-members.ts';
import { asTyped } from '../text/own-command.ts';

const pollMs = 500;
const startMsMax = 60 * 60 * 1000;

/** The last step of `binraft invite` for a new name: adds the node as a member once it runs. */
export async function admitNewcomer(
  configFile: string,
  {
    node,
    host,
    isReplica,
  }: { readonly node: string; readonly host: string; readonly isReplica: boolean },
  shell: MemberShell,
): Promise<void> {
  const { terminal, clock } = shell;
  const config = readNodeConfig(configFile);
  const address = { host, port: ownMember(config).raftPort };
  const add = `${asTyped('binraft add')} ${node} --host ${quoteForShell(addressText(host, address.port))}${isReplica ? ' --replica' : ''}`;
  terminal.line(
    `Start its node, and this command will add it. If you stop this command first, run ${add}`,
  );
  const deadlineMs = clock.monotonicMs() + startMsMax;
  const member = usualMember(node, address);
  while ((await dialPeer(member)).some(({ kind }) => kind !== 'open')) {
    if (shell.signal?.aborted) return;
    if (clock.monotonicMs() > deadlineMs)
      throw new OperationalError(
        'INVITATION_OVER',
        `${node} did not start within an hour; once it is running, run ${add}`,
      );
    await clock.delay(pollMs);
  }
  await ensureMember(adminAddressOf(config), { node, address, isReplica }, shell);
}
