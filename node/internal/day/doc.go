// Package day keeps the requests, errors and latency of each Worker: a day in steps of five
// minutes, a week in hours, and its latest requests.
//
// Each node has a [Keeper], which counts the node's own events and stores them in its own records.
// Gateways have no disk, so they [Forward] theirs to a node. [Read] adds up what all members have.
// Nothing goes through Raft, so the counts need no quorum, and stay out of backups and exports. The
// price is that a node takes its share along when it leaves. The latest requests are only in
// memory, because their paths may identify visitors.
package day
