// Package nemesis tests the shipped binary on Linux. It runs nodes as processes in network
// namespaces, breaks the network, disks and processes under load, and checks the replies to the
// callers. It has only tests:
//
//	go test -tags slow ./cmd/internal/e2e/nemesis -nemesis -timeout 60m -v
//
// It needs root, ip (iproute2) and nft (nftables), and fails without them. Without -nemesis, only
// the tests of its checkers run. Some scenarios need strace, xfsprogs or a control group.
// -nemesis.install installs programs from Debian packages. If a machine cannot run a scenario, the
// table says why. All scenarios take about fifteen minutes. -nemesis.long adds long cuts and more
// rounds, which takes more than an hour, so use -timeout 120m. With -nemesis.tls, nodes and callers
// encrypt all connections. With -nemesis.times=false, a time fails only at three times its limit.
// Idle needs -nemesis.release. -nemesis.reads sets how long Reads injects faults. NEMESIS_BINARY
// names a binary to test instead of a new build, except where a scenario has Go classes of its own:
// its nodes are the test binary. NEMESIS_DIR names a directory for data and logs, which stay there
// if a test fails.
//
//	Cut, CutQuorum                 one node is cut off, with both kinds of leases
//	CutAll, CutPart, CutUDP        all nodes, some links, or only gossip are cut
//	Reset                          connections are refused, or open ones fall silent
//	Loss, Links, Bandwidth         packets are lost, late or damaged; lines are narrow
//	FarNode, SickDisk, Bulk        one node is slow, or one object fills the lines
//	Moved, Stale                   events go on running on owners that are cut off
//	Stop, Snapshots, Starved, Kill processes are paused, starved or killed
//	Pause                          steps and objects wait on a node that is paused
//	Memory, Files                  processes run out of memory, or may open no files
//	Relay                          owners are killed while objects call objects
//	Facets                         nodes are killed or restarted while facets count
//	Deadly                         an object ends its process again and again
//	Power, Full, Sync, SlowDisk    disks lose power, are full, fail or are slow
//	Quota                          a disk has room, but its quota is used up
//	Reads                          reads and opens fail with EIO, ENOMEM or EMFILE
//	Damage, Stall                  files are damaged; a disk hangs for half a minute
//	Join, Bytes, Rolling, Replace  nodes come and go, or die for good
//	Identity, Wiped                directories are moved, copied, used twice or erased
//	Idle                           nothing happens
//
// In most scenarios, callers use 200 counters all the time. Their histories are checked exactly
// (checkCounter). There are also some registers and queues, for which porcupine searches a legal
// order of the calls. Bytes and Idle only measure.
//
// Reads calls KV, R2 and banks: Go objects, JavaScript objects and D1 databases whose events span
// several keys or rows. Restarts keep the caches cold. Every answer must match a replay of the
// bank's journal (checkBank), and every database must pass `ringfence verify --sql`. The scenario
// also fails unless a failed read has reached an event of each kind.
//
// In Pause, each attempt waits, and then leaves its own mark in an object, KV, R2, D1 and a web
// server. An attempt that was still waiting when its node was paused must leave none.
//
// At the end, a table has for each scenario: whether it failed, the operations, the faults, the
// broken promises, the longest outage of an object, the longest call, and the failures by kind.
//
// The test binary starts itself again in a new network namespace, where it is the client. Each
// scenario gets a new network from package rig, with a host for each node and one for a second
// client. The nodes end with the inner process, which ends with the outer one. Their namespaces and
// mounts vanish with them, even if the run is killed.
//
// Not for applications.
package nemesis
