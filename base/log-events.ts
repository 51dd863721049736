/**
 * Every event that binraft logs, by level and name, with what it means to an operator. Logging an
 * event that is not listed under its level is a type error. Users match on the names, so a released
 * name never changes.
 *
 * docs/reference/log-events.md is generated from this table: `npx vitest run test/docs.test.ts -u`.
 */
export const logEvents = {
  error: {
    'admin-failed':
      'A request to the admin port failed with an internal error. Report it with its `stack`.',
    'backup-failed':
      'The backup process of this node exited with `code` and `message`, and is restarted.',
    'bootstrap-failed':
      'The restore for `binraft bootstrap --from` failed with `code` and `message`. The node waits for another request.',
    'grpc-failed':
      'The process that serves gRPC failed with `message`. If it has exited, the next client starts it again.',
    'certificates-not-renewed':
      'The node could not renew its certificates. It keeps the old ones and retries; fix `reason` before they expire.',
    'check-failed': 'A consistency check failed with an error, so the nodes were not compared.',
    'condemn-failed':
      'The node could not record on disk that its MySQL must be rebuilt. Check the disk.',
    'frame-refused': 'A peer sent a malformed Raft message, and the connection was closed.',
    'log-damaged':
      'The Raft log of this declared member is damaged. The node discards its data once the others have a primary and a healthy majority.',
    'log-lines-dropped':
      'Standard output did not take the log for a while, so the node dropped this many `lines` instead of waiting. Check the program or the disk that receives the log.',
    'log-store-failed':
      'The Raft log cannot be read or written, so the node stops. `code` is explained in the list of errors.',
    'message-too-large': 'A Raft message for `peer` exceeded the size limit and was not sent.',
    'mysqld-error':
      'An error or a crash report in the error log of MySQL, copied because of `mysql.logToStdout`.',
    'node-bug': 'The process is exiting because of a bug in binraft. Report it with its `stack`.',
    'node-close-hangs':
      'The shutdown of the node made no progress, so its mysqld is killed. No acknowledged write is lost.',
    'node-failed': 'The node is exiting with the error in `code` and `message`.',
    'node-retired':
      'This cluster was recovered into the new cluster `into`. The node stops, and its data directory is disabled permanently.',
    'node-waits':
      'The disk is full. The node only forwards clients to other nodes until there is free space again.',
    'peer-refused':
      '`peer` refuses Raft connections from this node. `reason` and `detail` say why, usually a setting that differs.',
    'raft-failed': 'Raft stopped with an error, so the node stops.',
    'pages-damaged':
      "This node's MySQL has damaged or lost files. It is rebuilt from an intact copy. Check its disk.",
    'raft-listener-failed': 'The Raft port reported an error, and may not accept new connections.',
    'server-condemned':
      "This node's MySQL has data that the Raft log does not have, such as errant transactions, or lacks data that it should have. It is marked for rebuild.",
    'source-dump-failed':
      'The binlog port could not read the Raft log for a replica, and closed that connection.',
  },
  warn: {
    'audit-records-lost':
      'The audit log has begun to lose records, for `reason`. Check the disk or the program that receives it. `binraft_audit_records_lost_total` counts them.',
    abdicating:
      'This leader is giving up leadership, for example because its MySQL failed. A failover follows.',
    'account-settings-restored':
      'The limits of `account` were changed together with its password, and not by an administrator. The primary restored them.',
    'addresses-not-kept':
      'The node could not read or write `addresses.json`. If it starts while DNS fails, it may not find the other members.',
    'accounts-not-read': "The proxy could not read a user's accounts from MySQL during a login.",
    'direct-sockets-off':
      'The faster way to use sockets failed its test on this `version` of Node.js. The node works, but needs more processor time.',
    'administrator-locked':
      'The account `user` is locked or dropped in MySQL, so the admin, binlog and gRPC ports refuse its password.',
    'abandoned-statement-killed':
      'The node killed a statement whose client was gone. Either the node that forwarded the session was lost, or too many clients had left during their statements: then look for a lock that they wait for.',
    'app-account-failed':
      'The primary could not create or update an account that `node.yaml` names. It retries.',
    'applier-retries':
      "This node's MySQL refused the transaction `gtid`, and gets it again in the more careful `form`. Its rows are compared with the primary afterwards.",
    'replayed-rows-differ':
      'Rows of `table` that this node had to infer from the log could not be confirmed by the primary. The whole table is now compared, and repaired if it differs.',
    'applier-stands-still':
      "Replication stopped: this node's MySQL cannot apply the transaction `gtid`. `binraft status` says what to do.",
    'applier-unknown': 'The node could not read the replication status of its MySQL.',
    'backups-not-kept':
      'The node could not read or write `backups.json`. After a restart, it may not report a backup that has stopped running.',
    'clone-failed':
      'The node could not clone the MySQL of another node for a rebuild. It begins again, with another donor if there is one.',
    'consumer-refused':
      'The binlog or gRPC port refused the login of `user` from `address`, for this `reason`.',
    'marked-data-kept':
      '`binraft repair --keep` put data that was marked for rebuild back into service. The rows of `errantGtids` stay, without those GTIDs.',
    'marked-data-not-kept':
      '`binraft repair --keep` failed. The data stays marked for rebuild, and its rows are unchanged.',
    'data-deleted':
      'The node deleted its MySQL data before a rebuild, because the disk had no space for the old and the new data.',
    'dns-failed':
      'The host name of the member `peer` does not resolve. The node uses `lastAddress`, if it has one.',
    'files-not-examined':
      'The node could not find out whether damaged files make MySQL crash or fail to start. It keeps its data, and tries again.',
    'files-not-private':
      "Other users of the host may be able to read this node's data. Make the node's user the owner of the file in `reason`.",
    'login-refused':
      'The login of `user` from `address` failed because of how binraft treats the hosts of accounts. `reason` says what to change.',
    'replica-login-refused':
      'This replica has not yet applied a change that takes a password or a privilege from `user`, so it refused a login. Find out why it is behind.',
    'mysqld-warning': 'A warning in the error log of MySQL, copied because of `mysql.logToStdout`.',
    'notify-failed':
      'The node could not run `systemd-notify`, so `systemctl start` keeps waiting. The node itself runs as usual.',
    'set-aside-deleted':
      'The node deleted the data that a rebuild had set aside at `path`, because it needed the space.',
    'switchover-ends-work':
      'A switchover or a stop ended a scheduled event, a statement without a client, or a session with locked tables.',
    'stop-ends-session':
      'This primary is stopping, and ended a session whose statement or transaction blocked the switchover.',
    'transaction-replaced':
      'As an operator has decided, this node applies `statements` other statements in place of the transaction `gtid`. With none, the transaction is skipped.',
    'binlog-cut':
      'Before starting MySQL, the node removed transactions from the end of the binlog that the cluster never committed. No client was told that they succeeded.',
    'breaker-changed':
      'The circuit breaker of the account `user` is now in `state`: open, probing or closed.',
    'close-failed':
      'A part of the node failed to close during shutdown. The other parts are still closed.',
    'cluster-watch-failed':
      'A poll of the status of all nodes failed. The node polls again within seconds.',
    'compaction-waits':
      'MySQL did not sync its files in time, so the node keeps its Raft log for now. It retries.',
    'entries-not-sent':
      'Log entries for `peer` could not be read, and were not sent. The leader retries.',
    'errant-unsettled':
      "MySQL has GTIDs that this node's log does not have yet. The node asks the leader whether they are errant.",
    'event-left-off':
      'The scheduled event `name` does not run on this new primary; `reason` says why. Enable it with `ALTER EVENT` if it should run.',
    'events-wait':
      "The clock of this new primary is behind the former primary's last commit. Its scheduled events wait for `seconds`, so that no run is repeated.",
    'events-not-kept':
      'The primary could not resume scheduled events or record their status. It retries every second.',
    'flow-control-started':
      'This primary has begun to slow its commits, because even the best replica, `replica`, cannot keep up.',
    'forward-refused':
      'The node refused a session that was forwarded to it, because the sender did not prove that it is a current member.',
    'forwarded-session-silent':
      'A forwarded session ended, because nothing arrived on its connection from the node `peer`. Check that host, and the network.',
    'hello-refused':
      'This node refused a Raft connection from `peer`. `reason` and `detail` say why.',
    isolated:
      'This node is cut off from the leader or from the majority, and refuses new read-write sessions at once.',
    'kill-failed':
      'The proxy could not kill MySQL connections whose sessions have ended. It retries.',
    'ledger-checkpoint-not-written':
      'The node could not write `ledger.json`. Its next start reads more of the log and takes longer.',
    'ledger-checkpoint-refused':
      '`ledger.json` is damaged or does not match the log. The node rebuilds its content from the log.',
    'link-refused':
      'A connection to the Raft port failed the TLS handshake, or had no certificate of this cluster.',
    'bootstrap-awaited': 'No declared member has any data. The node waits for `binraft bootstrap`.',
    'data-discarded':
      'The node deletes its Raft log and its MySQL data because of `reason`, and starts empty.',
    'declaration-refused':
      'The changed node.yaml cannot be used because of `reason`. The node keeps its last list of members.',
    'majority-lost':
      'This leader has lost contact with the majority. It is unready, and its open sessions wait for up to 15 seconds.',
    'member-step-failed':
      'A step towards the declared members was not confirmed. The leader plans again after its next poll.',
    'vote-not-suspended':
      'This node stops although the leader has not suspended the votes of the stopping nodes in time.',
    'members-not-kept':
      'The node could not write `members.json`. Commands on this host may use an old list of members.',
    'mysql-hangs': "This node's MySQL does not answer, or its commits make no progress.",
    'housekeeping-failed':
      'The node could not inspect its MySQL, or do routine work on it. It tries again.',
    'mysql-disk-fault': "The disk under this node's MySQL is full, failing or not responding.",
    'mysql-skipped': 'The mysqld at `path` is not suitable, so the search for MySQL continues.',
    'log-entries-compacted':
      'No node could supply a damaged entry that MySQL had applied, so the log was compacted past it. Check the disk, and take a backup.',
    'log-entries-damaged':
      'Entries of the Raft log are damaged, and no other node has supplied them yet. The node keeps trying. Check its disk.',
    'log-entries-repaired':
      "Damaged entries of the Raft log were replaced with another node's copy. Check this node's disk.",
    'log-reserve-not-filled':
      'The Raft log could not set its reserve of disk space aside. The node tries again.',
    'mysqld-components-missing': 'MySQL did not load the components in `missing`.',
    'mysqld-left-behind-killed':
      'The node killed mysqld processes that an earlier run had left on its data directory.',
    'mysqld-rows-unlimited':
      'The node could not limit the row size in MySQL. A row that is too large then causes a failover instead of an error.',
    'leadership-lost':
      'This node was the leader, and is no longer. `stalledMs` is the longest recent pause of its process, and `silentMs` the longest recent time without an answer from any follower. Without a pause, look at the network and at the logs of the others.',
    'node-ended':
      'The peer `node` reported that it is exiting with the error in `code` and `message`.',
    'nodes-compared':
      'The background consistency check found differences, or could not compare everything. Run `binraft check`.',
    'old-node-not-retired':
      'After disaster recovery, something answers at the address of the old node `peer` and could not be shut down. If it is the old node, stop it to prevent split brain.',
    'old-node-retired':
      'After disaster recovery, the old node `peer` came back and was shut down permanently.',
    'operator-request-failed':
      'The request in `what` was refused or aborted, or its `outcome` is unknown. `reason` says why.',
    'origin-not-kept':
      'The node could not read or write `origin.json`, which records the cluster that its log belongs to. An empty node joins no cluster until it can write that file.',
    'own-accounts-lost':
      "binraft's internal MySQL accounts were dropped or changed. The node creates them again.",
    'plugin-installed': 'The node installed a MySQL plugin that a replicated transaction needs.',
    'plugin-missing':
      'A replicated transaction needs a MySQL plugin that the node could not install. Install it on this host.',
    'primary-service-failed':
      'The node could not read or change the Kubernetes Service that leads to the primary, because of `reason`. It tries again each second.',
    'promotion-deferred':
      'This node was elected, but `target` would be a better primary, for the cause in `why`. It hands over, or first waits up to 10 seconds for that node.',
    'rebuild-not-asked':
      "This node's data must be repaired, but the node could not start the rebuild. It tries again.",
    'rebuild-waits':
      "This node's MySQL must be rebuilt, and the rebuild waits for the cause in `reason`.",
    'redo-not-flushed':
      'The primary could not flush its redo log after a statement or a refused transaction. InnoDB flushes it within a second.',
    'replay-forbidden':
      'No replica could replay the log entries `first` to `last` correctly. From now on, rebuilds and restores start from a snapshot taken after them.',
    'replay-note-lost':
      'The node could not read its record of which transactions the last rebuild replayed.',
    'replication-restarted':
      'Replication had stopped for `reason`, and the node sets it up again. MySQL keeps running.',
    'reseed-wanted':
      'Verification found that this replica differs from the primary. It will be rebuilt from a copy of the primary.',
    'role-task-failed': "A step in starting, promoting or demoting this node's MySQL failed.",
    'rows-not-repaired':
      'A repair of the differing rows of a replica failed for this `reason`. A repair changes all its rows or none.',
    'rows-repaired':
      "This replica differed in these `tables`, and has replaced `rows` of them with the primary's. The old rows are in `replaced-rows.sql`.",
    'secret-files':
      'A secret or password file has a fault that the node tolerates. `faults` says how to fix it.',
    'server-died-with':
      'MySQL crashed while these `statements` were running. A statement that was running at two crashes is refused for ten minutes.',
    'server-from-snapshot':
      "The node created its MySQL's data from a snapshot or a clone at log index `index`.",
    'session-aborted':
      'The proxy closed a client session for the cause in `reason`, such as a protocol violation.',
    'session-not-moved':
      'A session could not follow a switchover for the cause in `reason`, and was closed.',
    'sessions-in-the-way-ended':
      'The node killed sessions whose locks blocked replication or a promotion.',
    'setting-refused':
      'The cluster-wide setting `name` has a value that this server cannot take, and keeps its previous value. Set it again.',
    'snapshot-failed':
      'The node could not install the snapshot that the leader offered. The leader offers it again.',
    'snapshot-install-slow':
      'The installation of a snapshot has made no progress for `stalledMs`. The node stops if this continues.',
    'snapshot-missing':
      '`peer` needs log entries that were compacted, and this node has no snapshot that replaces them yet.',
    'snapshot-not-fetched':
      'The download of a snapshot from another node failed. The next attempt resumes it.',
    'snapshot-not-taken': 'The node could not take a snapshot of its MySQL. `reason` says why.',
    'snapshot-unreadable': 'The snapshot at `path` is damaged or incomplete, and is not used.',
    'snapshots-not-judged':
      'The periodic decision about snapshots and log compaction failed. It is repeated within seconds.',
    'source-dump-refused':
      'The binlog port refused what a replica asked for, for example transactions that were compacted.',
    'settings-set-back':
      'Somebody changed settings of MySQL that the node needs, and the node has set them back.',
    'data-in-doubt':
      'A session may have written to this MySQL with its binlog off. It keeps serving, and all its data is compared with the other nodes.',
    'statement-fills-disk':
      'The statement or session `connectionId` of `user` is ended, because its temporary files would fill the disk.',
    'statement-rejected':
      'MySQL has logged a statement from which a replica would get another result, as `reason` says. The primary is restarted, which rolls it back. If `scheduledEvent` ran it, that event is disabled.',
    'statement-wrote-on-replica':
      'The statement `digest` made this read-only server write to its binlog, which costs a restart. This server refuses it for an hour.',
    'temporary-files-not-read':
      "The node could not inspect MySQL's temporary files, so it may miss a statement that fills the disk.",
    stalled:
      'The process did not run for `stalledMs`, which is long enough for an election. Look for CPU starvation, swapping or a paused virtual machine.',
    'statements-verified':
      'After DDL or account statements, the primary found that a replica differs, or could not compare everything. `binraft status` has the details.',
    'mysqld-stop-stalled':
      'The shutdown of MySQL made no progress for `stalledMs`, so it is killed. It recovers at its next start, and nothing is lost.',
    'stop-impolite':
      'The primary could not make MySQL read-only before a shutdown, so mysqld is killed. No acknowledged write is lost.',
    'stop-unverified':
      'This primary stops although its successor is not verified. If the two turn out to differ, both keep their data until you choose.',
    'stop-without-successor':
      'No replica became ready within `drain.successorWaitMs`, and this primary stops anyway. Writes pause until a replica has caught up.',
    'tail-shut':
      'The primary is no longer the leader, and stopped adding transactions to the Raft log. The outcome of the `unacked` transactions is not known yet.',
    'time-zones-missing':
      'The primary could not load the time zone tables. The next primary tries again.',
    'port-not-reopened':
      'After `binraft undrain`, the node cannot listen on `port` again. It retries every second.',
    'tls-failed': "A client's TLS handshake at the read-write or the read-only port failed.",
    'transfer-to-better-node':
      'This primary tried a switchover to `target`, which should lead instead. `why` is `full-disk`, `drained`, `slow-disk`, `data-in-doubt` or `priority`.',
    'transfer-to-older-mysql':
      'During a MySQL upgrade, this primary tried a switchover to `target`, because an older MySQL cannot replicate from a newer one.',
    'verification-failed':
      'The verification of DDL and account statements, or saving its progress, failed. The node tries again.',
    'wrong-password': 'The admin or gRPC port received a wrong password from `address`.',
    'zone-lag-failed':
      'The node could not use `zones.json` or read its log. The commits that a zone lacks may be shown as unknown.',
    'warming-read-banned':
      'This replica lost its MySQL, or a session, while it repeated reads of the primary to warm its cache. Reads of that form are not repeated again, on any replica, until this node restarts.',
    'warming-unavailable':
      'MySQL refused the sessions that warm its cache. The server works, but stays cold as a replica until it restarts.',
  },
  info: {
    'administrator-unlocked':
      'The admin, binlog and gRPC ports accept the password of `user` again.',
    'applier-goes-on': 'Replication resumed: the transaction at which it had stopped is applied.',
    backup: 'A line of output from the backup process of this node, in `text`.',
    'certificates-renewed':
      'The node renewed its certificates, because they were due or their files or the cluster secret changed.',
    'clone-begun': 'The node began to clone the running MySQL of `donor`.',
    'clone-received':
      'The node has a verified clone of the MySQL of `donor`, which includes the log up to `index`.',
    'clone-sent': "`recipient` has cloned this node's MySQL.",
    'consumer-ended':
      'The node ended the session of `user` from `client` at the binlog or gRPC port, for this `reason`.',
    'dns-recovered': 'The host name of the member `peer` resolves again.',
    'drain-before-stop':
      'The node drained itself before shutting down. `reason` says whether it still led or ran commands.',
    'event-resumed':
      'This new primary gave the scheduled event `name` the `status` that it had on the former primary.',
    'flow-control-ended': 'This node no longer slows its commits for `replica`.',
    'format-raised':
      'The data directory now has the format of this version, and older versions refuse it.',
    'gate-closed': 'This node stopped answering clients as the primary.',
    'gate-opened': 'This node started to accept writes as the primary in `term`.',
    'gtids-restored':
      'After a crash, the node added `gtids` to `gtid_executed` again. MySQL had run these statements, but stores no GTID for a statement that changes nothing.',
    'ledger-reading': 'The node is reading a long part of the Raft log, and has reached `index`.',
    'log-compacted':
      'The node removed the Raft log up to index `upTo`. `heldBy` says what needs the rest.',
    'log-store-checked': 'The background verification of the Raft log has finished its first pass.',
    'log-store-migrating':
      'The node copies a Raft log that version 0.2.0 or earlier began, and starts afterwards. The `step` is `check`, `copy` or `delete`, and `percent` of it is done.',
    'log-store-migrated':
      'The node has copied about this many `bytes` of its Raft log into the current format.',
    'log-store-opened': 'The node opened its Raft log.',
    'bootstrap-accepted':
      '`binraft bootstrap` has asked this node to create a cluster of `members`, empty or from `backup`.',
    'bootstrap-restoring': 'A `message` of the restore for `binraft bootstrap --from`.',
    'majority-regained':
      'This leader is in contact with a majority again, and its sessions continue.',
    'member-step':
      'The leader takes a `step` towards the declared members: `add`, `remove`, `suspend`, `resume` or `hand-over`.',
    'members-awaited':
      'This node is empty, and waits for these `members`. They are down, or do not declare it yet.',
    'members-declared': 'The node has read this list of `members` from node.yaml.',
    'membership-changed': 'The list of members changed at log index `index`.',
    'mysqld-busy':
      'MySQL has been in this `phase` for `seconds`: `starting`, `recovering` or `stopping`. The node waits while it makes progress.',
    'mysqld-log': 'A note in the error log of MySQL, copied because of `mysql.logToStdout`.',
    'leader-elected':
      'This node has learned of a new `leader`. `reason` says why there was an election, `silentMs` for how long this node had not heard the `former` leader, and `stalledMs` for how long its own process had not run.',
    'leadership-ended': 'This node gave up leadership, for the cause in `reason`.',
    'node-closed': 'The node has shut down.',
    'node-drained': 'The node was taken out of service by `binraft drain`.',
    'node-goes-on': 'The disk has free space again, and the node restarts.',
    'node-open': 'The node has opened its ports. Its MySQL may still be starting.',
    'node-restarting':
      '`binraft restart` has asked the node to stop, and to start again with its node.yaml as it is now.',
    'node-starting':
      'The node is starting. `fingerprint` stands for the settings that must be equal on all nodes.',
    'node-undrained': 'The node was put back into service.',
    'nodes-compared': 'The background consistency check found the data equal on all nodes.',
    'operator-request':
      'The admin port accepted a request to change the cluster: `what` was asked for, and `by` whom.',
    'own-accounts-made-again': "binraft's internal MySQL accounts exist again.",
    'password-changed': 'The node read a new password for `user` from its file.',
    'peer-down': 'The Raft connection to `peer` closed.',
    'peer-unreachable': 'The node cannot connect to the Raft port of `peer`, and keeps trying.',
    'peer-up': 'The Raft connection to `peer` is established.',
    'predecessor-watched':
      'After disaster recovery, this node watches the addresses of the old `nodes`, to shut down any that comes back.',
    'primary-service-changed':
      'The node pointed the Kubernetes Service for the primary at `pod`, or at all ready pods if that is null.',
    role: "This node's MySQL entered the state in `kind`, such as `primary` or `replica`.",
    'role-changed': "This node's Raft role, term or known leader changed.",
    'role-task-cancelled':
      "A step in changing the role of this node's MySQL was cancelled, because it is no longer needed.",
    'role-task-done': "A step in starting, promoting or demoting this node's MySQL finished.",
    'setting-applied': 'The node gave its MySQL the `value` of the cluster-wide setting `name`.',
    'snapshot-fetched': 'The node downloaded a snapshot from `donor`.',
    'snapshot-fetching': 'The node started or resumed the download of a snapshot from `donor`.',
    'snapshot-installed':
      'The node skipped log entries that the leader no longer has. Its MySQL is rebuilt from a snapshot or a clone.',
    'snapshot-taken': 'The node took a snapshot of its MySQL at log index `index`.',
    'source-dump-started':
      "A replica, which may be this node's own MySQL, started to read from the binlog port.",
    'statements-verified':
      'After `count` DDL or account statements, the primary found the objects that they changed equal on the `replicas`.',
    'time-zones':
      "The primary checked MySQL's time zone tables, and loaded them if they were empty.",
    'stop-waits':
      'This primary was asked to stop, and keeps serving until a replica can take over, or for `secondsLeft`. A second signal ends the wait.',
    'transfer-before-stop':
      'The primary tried a switchover before shutting down. `outcome` says whether it succeeded.',
    writes:
      'The cluster started or stopped accepting writes, as seen from this node. `arePossible` says which.',
  },
  debug: {
    'accounts-not-read':
      "The periodic check of MySQL's accounts failed, usually because MySQL is not running.",
    'disk-not-read': 'The node could not measure its disk usage.',
    'leadership-round-rejected':
      'A quorum did not confirm that this node still leads, so the responses that wait for it are held back.',
    'mysql-source-failed':
      'A package source for the download of MySQL failed, so the next one is tried.',
    'settings-not-read':
      'The cluster-wide settings could not be read or applied. The node tries again.',
    'source-session-ended': 'A connection to the binlog port ended.',
    'source-tls-failed': 'A TLS handshake at the binlog port failed.',
  },
} as const;

export type LogLevel = keyof typeof logEvents;

/** The name of an event that `logEvents` lists under this level. */
export type LogEvent<Level extends LogLevel> = keyof (typeof logEvents)[Level];
