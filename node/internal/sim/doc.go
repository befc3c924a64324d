// Package sim runs the protocol core in virtual time. Each run is a whole cluster in one goroutine,
// determined by one seed.
//
// A seed draws a cluster of three to seven nodes with twice as many shards, the classes of faults
// that are on, and everything that happens. The deciding machines are the real ones: the fence of
// store/shard, the Raft group of store/replica/group, the tenure of actor/host/tenure, and
// ring.Sequencer with the planner. The system shard's log orders the rings. The package simulates
// everything else: network, disks, processes, users' code and clients, with the faults of each
// [Class]. [Run] returns the first violation of an invariant, or of the linearizability of the
// clients' calls. The same seed gives the same run, event by event.
//
//	go test ./node/internal/sim                                  a few seeds
//	go test ./node/internal/sim -run TestSeeds -sim.seeds=2000   many
//	go test ./node/internal/sim -run TestSeeds -sim.seed=17      one, every event printed
//	.ci/run mutants                                     weakened protocols: each must be caught
//
// # Invariants
//
// Violations and comments cite these numbers. Where an invariant needs particular profiles, they
// follow in parentheses. A second implementation of the fence and configurations receives every
// applied entry, and each replica is compared with it. Clients reach even partitioned nodes, which
// is the worst case for a stale owner. Each run ends with a healthy period, in which everything
// must recover.
//
//	I1   each object's calls have a legal order that respects real time
//	I2   each token has one holder, and only its writes take effect under that token
//	I3   acknowledged writes are never lost
//	I4   nothing leaves before the writes it depends on are synced on a majority
//	I5   an owner runs no event before its own acquire is applied
//	I6   storage access under an old token fails
//	I7   a replica's token, epoch, term and applied index never decrease
//	I8   each epoch has one ring
//	I9   a shard never has two owners at once
//	I10  a call takes effect at most once, and a refused call never does
//	I11  alarms run at least once, never early, and are removed only with their handler's writes
//	I12  node and replica IDs are never reused
//	I13  a wiped disk returns as a different node
//	I14  a replica that lost the end of its log never runs again, and is rebuilt
//	I15  after a failed fsync, a process acknowledges nothing more
//	I16  with a connected majority, every shard is soon served, and planned moves fail no call
//	I17  this version and the previous one read each other's data (checked by TestUpgrade)
//	I18  all invariants hold after every node loses power at once
//	I19  memory, files and goroutines are bounded whatever clients send (not simulated)
//	I20  replicas with the same applied index have the same state
//	I21  a WebSocket gets each message once and in order, unless its gateway was told of a
//	     possible loss (sockets)
//	I22  a restore point contains every write acknowledged before some instant and none submitted
//	     after it, so no effect lacks its cause (moments, busy-moments, stale-marks,
//	     work-moments)
//	I23  replaying the log copied between restore points gives the shard's state
//	I24  while the bucket hangs, calls continue and the retained log is bounded
//	I25  no message is lost, duplicated or reordered, even if its receiver expires (work)
//	I26  no schedule is lost, runs early, or runs twice for the same time (work)
//	I27  an expired object leaves only its waiting messages and receipts, and no event beginning
//	     after the expiry sees its data (work)
//	I28  a full batch or outbox fails no retried method that may sync, and splits no other; the
//	     outbox is bounded; a refused or Atomic attempt leaves no unsubmitted writes
//	     (work-limits)
//	I29  with one slow node, calls are fast again within 30 s, or 5 s if its leases lapse; large
//	     writes slow no other shard; if all nodes are slow, every shard still accepts writes; no
//	     shard moves needlessly, and only slow nodes count as sick (slowdowns)
//	I30  an owner considers a change from its own term finished only once a majority of voters
//	     has applied it
//	I31  despite slow disks or links and lost owners, every shard with a majority accepts a write
//	     within a minute (pairs)
//	I32  a node gives up a voter only for lasting damage, and only while a majority of voters has
//	     the data (damage)
//	I33  an event larger than a batch takes effect atomically and at most once, leaving no parts
//	     behind (large)
//	I34  a node sets its data aside to rejoin only if a sequencer gave it up, and no leave or
//	     remove was committed before it asked (turnover)
//	I35  such a node becomes a member again once the faults end (turnover)
//
// I1 and I10 are checked on the clients' histories, I3 and I18 by reading after the healthy period,
// I13 by comparing logs, and I15 by the process ending. TestKeptLogIsBounded in store/replica
// checks the bound in I24.
//
// Not for applications.
package sim
