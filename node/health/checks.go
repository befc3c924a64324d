package health

// checks is the list, the most serious first. Each check reports equal problems as one finding.
var checks = []check{
	{cause: "unchecked", find: unchecked,
		meaning: "the queried node is stuck or has no ring yet, so it cannot check the others; " +
			"or a member refuses the check",
		advice: "see /readyz and the log of that node, and ask another one"},
	{cause: "other-cluster", find: findOtherClusters, // the advice depends on who has the address
		meaning: "two clusters rely on the same address"},
	{cause: "damaged", find: findDamage, // the advice depends on the other nodes
		meaning: "a node's files are damaged, and it is not rebuilt yet"},
	{cause: "no-majority", find: noMajority,
		meaning: "shards have no owner",
		advice: "start the nodes that are down, or repair the network between them: " +
			"a shard needs a majority"},
	{cause: "node-down", find: nodesDown, // the advice depends on how many are left
		meaning: "members do not respond to the queried node, although they may still be running"},
	{cause: "disk", find: disks,
		meaning: "a disk is nearly full, stalled, or too small for a snapshot",
		advice: "check what fills or slows the disk of --data; delete data or enlarge the disk, " +
			"because a node exits when its disk is full"},
	{cause: "slow-network", find: findSlowNetworks,
		meaning: "one node or all nodes have slow or low-bandwidth links",
		advice: "repair the network of that node, and its shards return by themselves; or " +
			"let a new node join, then stop and remove this one"},
	{cause: "slow-disk", find: findSlowDisks,
		meaning: "one node's disk is much slower than the others",
		advice: "remove what slows the disk of --data, and the shards return by themselves; or " +
			"let a new node join, then stop and remove this one"},
	{cause: "certificate", find: certificates,
		meaning: "a certificate is expiring, expired or not yet valid",
		advice:  "issue a new certificate into its --tls directory"},
	{cause: "renewal", find: renewals,
		meaning: "changed certificate or token files are unusable, or an --acme order fails",
		advice:  "repair the files: the node has the earlier ones only until it restarts"},
	{cause: "web-port", find: findFailingWebPorts,
		meaning: "a request to a node's own web port fails, or the port does not reach its node",
		advice:  "see the node's log, and restart it; until then, take it out of DNS"},
	{cause: "web-certificate", find: findMissingCertificates, // the advice depends on --acme
		meaning: "a name is still waiting for its first certificate, or the --web-tls " +
			"certificate does not cover it"},
	{cause: "halted", find: halted,
		meaning: "replicas have halted",
		advice: "restart the node; if it halts again, let it join as a new node, with a new, " +
			"empty --data directory"},
	{cause: "lagging", find: findLaggards,
		meaning: "a replica has waited 10 s for its snapshot, or a lost replica is not rebuilt " +
			"yet, so its shard may not survive losing another node",
		advice: "stop no other node until it has caught up; if that takes long, check its " +
			"network and disk, or raise --snapshot-rate"},
	{cause: "impossible-messages", find: impossibleMessages,
		meaning: "a member sends messages that contradict the others' logs",
		advice:  adviceOnDivergence},
	{cause: "silent", find: unanswered,
		meaning: "a node responds to its peers, but not to the check",
		advice: "programs on this machine may not reach it either: " +
			"look for a firewall, or a wrong --advertise-listen; if its address has changed, " +
			"restart it"},
	{cause: "one-way", find: oneWay,
		meaning: "a node cannot reach a member that others can reach",
		advice:  "look for a firewall or route that lets traffic pass in only one direction"},
	{cause: "backup-foreign", find: backupForeign,
		meaning: "another writer's files have stopped the backup",
		advice: "if another cluster runs from copies of these nodes' directories, stop it; " +
			"then restart all nodes with another prefix or directory in --backup"},
	{cause: "backup-gone", find: backupGone,
		meaning: "the backup is paused because its files vanished",
		advice: "bring the mount or the files back, and the backup continues by itself; if they " +
			"are gone for good, begin a new one with backup now --full"},
	{cause: "backup-ended", find: findEndedBackup,
		meaning: "the cluster has had a backup, but no node has --backup any more",
		advice: "restart the nodes with that --backup and its --backup-key-file; or, to turn the " +
			"backup off, with --backup none"},
	{cause: "backup-key", find: backupKeys,
		meaning: "nodes have different backup keys, or a missing key has stopped the writer",
		advice: "restart the nodes with the same --backup-key-file, with the newest key first; " +
			"if a key is lost, give them a new one, and give --backup another prefix"},
	{cause: "backup-tidy", find: backupUntidy,
		meaning: "pruning fails, so the backup keeps growing",
		advice: "remove that cause, and the writer deletes them within ten minutes; if nodes " +
			"must not delete, give them --backup-keep 0, and run backup prune with " +
			"other credentials"},
	{cause: "backup-age", find: backupAge,
		meaning: "the latest restore point is too old",
		advice: "remove that cause, and the backup catches up by itself; until then a restore " +
			"lacks all writes since that restore point"},
	{cause: "backup-flags", find: backupFlags,
		meaning: "nodes differ in --backup, --backup-every or --backup-keep",
		advice:  "restart the nodes with the same flags: any of them may become the writer"},
	{cause: "backup-unseen", find: backupUnseen,
		meaning: "a node cannot read the latest backup file, which it checks every minute",
		advice: "give all nodes the same mount, or credentials for the same bucket: any of them " +
			"may become the writer"},
	{cause: "held", find: findHeldShards,
		meaning: "background work is on hold after restore --hold",
		advice: "see what is overdue with resume --dry-run; unless this is a restore test, " +
			"end the hold with resume --shift"},
	{cause: "import", find: imports,
		meaning: "an unfinished import has left objects incomplete, or their work on hold",
		advice: "unless it is still running, repeat it; if objects differ from the file, " +
			"--replace overwrites them, and --skip-existing leaves out the file's data for them"},
	{cause: "rewind", find: closedObjects,
		meaning: "an unfinished rewind keeps objects closed",
		advice: "wait if it makes progress; otherwise repair the backup, rewind the object to " +
			"another restore point, or delete it"},
	{cause: "workers-flag", find: workersFlag,
		meaning: "only some nodes run with --workers, or none does although Workers are deployed",
		advice: "start every node with --workers: one without it serves no Worker, and deploy " +
			"refuses"},
	{cause: "workers-behind", find: workersBehind,
		meaning: "a node could not check for or fetch deployments for 30 s, and keeps running " +
			"its current one",
		advice: "the node's log has the cause; it catches up by itself once it reaches the owners " +
			"of the table and the files"},
	{cause: "workers-nodejs", find: findMissingNodeJS,
		meaning: "a Worker runs on V8, and a node lacks Node.js",
		advice: "once the node has Node.js, its shards return by themselves; or deploy with " +
			"--engine quickjs"},
	{cause: "workers-sandbox", find: findMissingSandboxes,
		meaning: "a Worker binds a loader, and a node or gateway cannot confine loaded code, so " +
			"each load fails there",
		advice: "run that process on Linux with seccomp, or deploy without worker_loaders"},
	{cause: "workers-secrets", find: findMissingSecrets, // the advice names the Worker
		meaning: "an import has left secrets of a Worker without their values"},
	{cause: "workers-broken", find: workersBroken,
		meaning: "a running version does not load, or keeps losing isolates, for example at a " +
			"limit; replacing the version clears this",
		advice: "find the error with tail --since 10m, or in the node's log; then roll back, " +
			"deploy a fix, or raise --workers-memory or limits.cpu_ms"},
	{cause: "workers-slow", find: findHeldIsolates,
		meaning: "a callback has blocked its isolate for over 3 s",
		advice: "look for a loop or a slow query in its code, and split long work with timers or " +
			"alarms; to end loops, lower limits.cpu_ms to less than 30000, and deploy with " +
			"--durable-objects-code-update-mode immediate: those that already run end after " +
			"30 s, once they have used their old limit and finished any large SQL statement"},
	{cause: "workers-queue", find: checkQueues(judgeBacklog),
		meaning: "a queue is stuck or nearly full, or cannot move its dead letters",
		advice: "find the consumer's errors with tail --since 10m, and deploy a fix; if it is only " +
			"slow, raise max_concurrency or max_batch_size"},
	{cause: "workers-queue-set-aside", find: checkQueues(judgeSetAside),
		meaning: "a queue set messages aside after their last retry, or after many interruptions"},
	{cause: "workers-cron", find: findFailingCrons,
		meaning: "a cron trigger's last run failed",
		advice: "find the stack in the node's log, and deploy a fix; a failed run is not " +
			"repeated"},
	{cause: "workers-email-relay", find: findFailingRelays,
		meaning: "a node or gateway cannot reach or log in to the relay, or the relay refuses " +
			"most of a Worker's latest messages; unknown recipients do not count",
		advice: "see the relay's log, and repair it; or correct --email-relay, --email-tls or " +
			"the password, and restart the node; messages that have failed are not sent again"},
	{cause: "workers-email-deferred", find: findDeferredEmail,
		meaning: "most of the latest incoming email is deferred, for one Worker or at the LMTP port",
		advice: "find the error with tail --since 2h or in the node's log, and remove its cause " +
			"before the mail server gives up; then let that server retry, as with postqueue -f; " +
			"this report ends when mail is delivered again"},
	{cause: "workers-email-unserved", find: findUnservedEmail,
		meaning: "the cluster has stopped taking mail for a domain in which a Worker has addresses",
		advice: "start a node or gateway with --lmtp and that domain in --email-domains, and give " +
			"setup all flags that should stay; if email is off on purpose, deploy the Worker " +
			"once with --email-address none, or with only the addresses that remain"},
	{cause: "workers-email-flags", find: findUnequalEmailFlags,
		meaning: "nodes differ in --email-domains, or only some have --email-relay",
		advice: "start all nodes with the same --email-domains, and all or none with " +
			"--email-relay: a Worker may run on any of them"},
	{cause: "workers-budget", find: findFullBudgets,
		meaning: "the memory budget refused work in the last 5 minutes; " +
			"ringfence_workers_memory_bytes shows what uses it",
		advice: "find the refused work with tail --since 10m and in the node's log; let it send " +
			"less at once, raise --workers-budget, or add nodes"},
	{cause: "workers-removal", find: findInterruptedRemovals, // the advice names the Worker
		meaning: "undeploy --delete-data is unfinished, and no command has continued it for 2 " +
			"minutes"},
	{cause: "class", find: notices,
		meaning: "a class has a bug, such as a failing migration",
		advice:  "fix the class and deploy it"},
	{cause: "dropped-alarm", find: findFailedAlarms, // the advice names the object or its class
		meaning: "an alarm is set aside: its last retry failed, or its class has no handler"},
	{cause: "failing-work", find: failingWork,
		meaning: "background work keeps failing, or a flow is stuck",
		advice:  "find the error with inspect or tail, and remove its cause: the work is retried"},
	{cause: "unknown-class", find: unknownClasses,
		meaning: "due alarms or schedules are waiting for an owner that knows their class; " +
			"during a move from Cloudflare, hold them with move upload --hold",
		advice: "deploy a program that has the class; if it is gone for good, remove its objects " +
			"with delete CLASS --all"},
	{cause: "short-of-cpu", find: findCPUShortage,
		meaning: "a node sheds or delays calls for lack of CPU",
		advice:  "add nodes or CPUs, make the method cheaper, or call it less often"},
	{cause: "hot-object", find: findHotObjects,
		meaning: "an object's mailbox or outbox refuses calls, or has a long backlog",
		advice: "divide its work among several objects, or call it less often, or make its " +
			"methods faster; inspect shows whether its own messages pile up"},
	{cause: "late-work", find: findLateWork, // the advice depends on the kind of work
		meaning: "a class's background work has been queued for 10 s"},
	{cause: "stalled-move", find: findStalledMoves,
		meaning: "an object's events have delayed a handover for a minute",
		advice: "end or shorten those events and the streams that they begin, or give their " +
			"callers more than twice their length; the shard is served meanwhile, and a restart " +
			"could cut that work"},
	{cause: "clocks", find: clocks,
		meaning: "clocks differ by over 2 s, or one is so wrong that its node gives up its shards",
		advice: "synchronize the clocks with NTP: alarms, schedules and expiry go by their " +
			"owner's clock"},
	{cause: "quarantined", find: quarantined,
		meaning: "objects are suspended on suspicion of crashing processes",
		advice: "if the logs of those nodes show a crash, fix the method and deploy it; " +
			"otherwise wait"},
	// No note: a script may wait for the exit code 0 of doctor to learn that an update is over.
	{cause: "mixed-builds", find: mixedBuilds,
		meaning: "an upgrade is unfinished; the finding lists the nodes that lack the most " +
			"recently started build",
		advice: "finish the update: restart the nodes that still run the older program"},
	// A note: looking at the copy of a rewind must not page anybody.
	{cause: "held-objects", note: true, find: findHeldObjects,
		meaning: "objects are on hold after import --hold, move upload or rewind --as",
		advice: "leave the hold of move upload until the switch, then run move finish DIR; " +
			"end the hold of an import with resume --shift; delete a copy that you no " +
			"longer need, or let it act with resume CLASS/KEY"},
	// A note: an operator has asked for this wait.
	{cause: "workers-queue-paused", note: true, find: checkQueues(judgePause),
		meaning: "a queue is paused"},
	// A note: a failover looks the same, and ends by itself.
	{cause: "workers-new-failures", note: true, find: findNewFailures,
		meaning: "most of a Worker's latest events failed, but only in the last 30 s",
		advice: "find the error with tail --since 1m; if the failures continue, doctor fails " +
			"with workers-failing"},
	// A note: the Worker's code has chosen this response.
	{cause: "workers-maintenance", note: true, find: findMaintenancePages,
		meaning: "a Worker's code keeps answering most requests with 503 and Retry-After",
		advice: "if the site should be open, end its maintenance mode, or check the service " +
			"whose responses it passes on"},
	// A note: forwarded spam bounces in the same way.
	{cause: "workers-email-bouncing", note: true, find: findBouncingEmail,
		meaning: "half of a Worker's email of the last hour has bounced",
		advice: "find the bounces with tail --since 1h, and their reasons in the relay's log; for " +
			"a status of 5.7, check the domain's SPF, DKIM and DMARC records"},
	// A note: the class has asked for this wait.
	{cause: "step-limit", note: true, find: findLimitedSteps,
		meaning: "runs have waited 10 s for flow.ConcurrentSteps, or for a workflow's " +
			"concurrency limit",
		advice: "if that is too long, raise flow.ConcurrentSteps"},
	// A note: nothing is wrong until such a run is interrupted.
	{cause: "automatic-sync", note: true, find: findSyncedMethods,
		meaning: "a schedule, message or alarm was synced partway through, so a crash would " +
			"repeat its writes",
		advice: "do the work in pages: handle a part, and Send the object a message with the " +
			"cursor for the rest; this note ends when the same work fits, or after 25 hours"},
	{cause: "rebuilt", note: true, find: findRebuilds,
		meaning: "within the last week, a node rebuilt itself, lost the end of its write-ahead " +
			"log, or saved a deleted log",
		advice: "check its disk (dmesg, smartctl), and replace it if it has errors"},
	{cause: "scrub-late", note: true, find: findLateScrubs,
		meaning: "a node has not finished a scrub within twice --scrub-every",
		advice: "see the node's log; if it only has too much data for that time, raise " +
			"--scrub-every"},
	{cause: "zones", note: true, find: zones, // each finding has its own advice
		meaning: "zones are too few, unequal, or missing on some nodes"},
	{cause: "workers-exposed", note: true, find: findExposedWorkers,
		meaning: "a node with --workers admits every local user without a token, or a Worker is " +
			"public despite workers_dev = false"},
	// A note: the code may have a fallback.
	{cause: "workers-unsupported", note: true, find: findUnsupportedUses,
		meaning: "a running version used an unsupported API or option on a node, even if it " +
			"caught the error; gateways only log this",
		advice: "deploy code that does without it; the node's log has the stack"},
	{cause: "workers-heavy", note: true, find: findHeavyWorkers,
		meaning: "a Worker on QuickJS has long callbacks",
		advice: "if it computes, deploy it with --engine v8, which needs Node.js on all nodes; " +
			"calls to storage cost more there"},
	{cause: "workers-v8", note: true, find: findNodeJSVersions,
		meaning: "lists each node's Node.js version while a Worker runs on V8",
		advice: "install the security updates of Node.js; new isolates use them without a " +
			"restart"},
	{cause: "unencrypted", note: true, find: unencrypted,
		meaning: "the cluster is open to other machines or users, because of --insecure",
		advice: "keep these ports private; to close the cluster, run cert init, stop all nodes, and " +
			"start them with --tls and a copy of its directory, and without --insecure"},
	{cause: "no-backup", note: true, find: findMissingBackup,
		meaning: "there is no backup, and the cluster was restored or keeps each object on one disk",
		advice: "restart with --backup URL; or, if you can afford to lose the data, with " +
			"--backup none"},
	{cause: "backup-ambiguous", note: true, find: findAmbiguousBackup,
		meaning: "the backup's URL contains other clusters, so restore --if-empty and backup " +
			"copy would fail or choose another cluster",
		advice: "stop any test that writes there, and move the directories of tests and retired " +
			"clusters out of that URL, unless they have replaced a site that may return; or give " +
			"these commands --cluster"},
	{cause: "backup-beside", note: true, find: findBackupsBeside,
		meaning: "the cluster started empty beside other clusters' backups, as after a lost " +
			"disk; this clears when that node restarts",
		advice: "if this server belongs to a cluster that still runs, restart it with --join and " +
			"an empty --data; if that cluster is lost, stop this one and run restore with " +
			"--cluster"},
}
