//go:build linux

package drill

import (
	"regexp"

	"github.com/ringfence/ringfence/node/ops"
)

// subject is what a piece of advice is about: a finding, or a node that has exited with it.
type subject struct {
	finding ops.Finding
	exited  *machine
	match   []string // of the phrase
}

// A remedy does what a phrase says, and reports whether there was anything to do. It may know what
// an operator can see, such as a machine that is gone or a disk that is full.
type remedy func(*judge, *subject) bool

// phrases is what the operator understands.
var phrases = []struct {
	pattern string
	remedy  remedy
}{
	// Members.
	{`^start (it|them) again`, startNamed},
	{`start (the nodes that are|any node that is) down`, startAll},
	{`set --server to the --listen addresses of running nodes`, startAll},
	{`finish (the|any) update`, finishUpdate},
	{`the command remove does that at once|if its disk is lost, run remove`, removeNamed},
	{`another, empty --data to join as a new node`, joinAsNew},
	{`replace the disk, start the node with an empty --data and --join`, joinAsNew},
	{`if that server belongs to this cluster, .* empty --data and --join`, joinStrangers},
	{`stop the nodes of that cluster, and start them with a new, empty --data`, joinStrangers},
	{`to return to that cluster, move .* aside, start the node with --join`, joinStrangers},
	{`list only nodes of one cluster`, dropStrangeSeeds},
	{`either way, remove node`, removeNamed},
	{`otherwise stop that one, and start the members that still have their data`, evictStrangers},
	{`^restart the node; if it halts again`, restartNamed},
	{`restart (it with its|them one at a time, with their) data`, restartNamed},
	{`see the node's log, (check its disk, )?and restart (it|the node)`, restartNamed},
	{`run verify: .* restore --survivors (.*) makes a separate cluster`, replaceDiverged},
	{`if others stay unready or get this advice too, .*stop all nodes`, restoreIfSeveralDiverge},
	{`if it replaces a dead member, remove that one, and start this node again`, removeDead},

	// The network.
	{`look for a firewall|--gossip port in the firewall|repair the network between`, openFirewall},
	{`compare the DNS, routes, firewall and flags of that machine`, repairSurroundings},

	// Disks.
	{`delete data or enlarge the disk`, freeDisks},
	{`free some space and start the node again`, freeDisks},
	{`(unless another|no other) node is being rebuilt, .*stop all nodes`, restoreUnlessRebuilding},
	{`(lost for good|are too few|are not a majority), .*restore .*--survivors`, restoreIfLost},
	{`a start rebuilds it from a sound majority`, startNamed},
	{`shows all shards served, use another, empty --data`, joinAsNewIfServed},
	{`without a majority, run .ringfence restore --data NEW --survivors`, restoreIfLost},

	// The backup.
	{`bring the mount or the files back|give all nodes the same mount`, mountBucket},
	{`remove that cause, and the backup catches up`, mountBucket},
	{`gone for good, begin a new one with (backup now --full)`, runCommand},
	{`restart all nodes with another prefix or directory in --backup`, changeBucket},
	{`the site that is to stay, and stop all nodes of the other`, stopOldSite},
	{`end the hold with (resume --shift)`, runCommand},

	// Workers.
	{`roll back`, rollBackCode},
	{`if the cause is outside the Worker, remove it`, repairSurroundings},

	// Patience.
	{`stop no other node until it has caught up`, wait},
	{`keep all other nodes running until`, wait},
	{`and wait a minute|^wait: `, wait},
	{`restore points resume when each shard has one again`, wait},
	{`it catches up by itself`, wait},
	{`shards without a majority, so see to them first`, wait}, // they have their own finding
}

// follow does the first thing that the advice says and that is not done yet.
func (j *judge) follow(advice string, s *subject) (hasActed bool) {
	about := s.String()
	isUnderstood := false
	for _, p := range phrases {
		s.match = regexp.MustCompile(p.pattern).FindStringSubmatch(advice)
		if s.match == nil {
			continue
		}

		isUnderstood = true
		if p.remedy(j, s) {
			j.logf("followed %q, for: %.200s", s.match[0], about)
			return true
		}
	}

	if !isUnderstood {
		j.failf("cannot follow the advice: %s", s)
	}
	return false
}

func (s *subject) String() string {
	if s.exited != nil {
		return s.exited.String() + " exits with: " + s.exited.lastError()
	}
	return s.finding.Cause + ": " + s.finding.Problem + " -- " + s.finding.Advice
}
