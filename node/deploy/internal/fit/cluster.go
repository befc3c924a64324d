package fit

import (
	"fmt"

	"github.com/ringfence/ringfence/node/deploy/plan"
)

// A Release is the minor number of a version, as 4 is for 0.4.0.
type Release int

// The releases that run Workers.
const (
	V020 Release = iota + 2
	V030
	V040
	V050
)

func (r Release) String() string { return fmt.Sprintf("0.%d.0", int(r)) }

// ReleaseOf returns the first release that reads a format of the table.
func ReleaseOf(format int) Release {
	return V020 + Release(min(max(format, plan.FirstFormat), plan.Format)-plan.FirstFormat)
}

// Cluster is one reading of a cluster.
type Cluster struct {
	Table   *plan.Table // without secrets; not nil
	Members []Process
	// Followers are the processes that have recently asked for the table in an older format. Only
	// this shows an old gateway.
	Followers []Process
	// OldGateways names the gateways that lack the modules of 0.5.0. Only members of that release
	// can tell.
	OldGateways []string
	// Offline says that there is no cluster: Table has only what the same dry run has deployed.
	Offline bool
}

// Process is a node or a gateway.
type Process struct {
	Name string // for messages
	Addr string
	// Release is the newest one that the process is known to have reached.
	Release Release
	Silent  bool
	HasAI   bool
	NoV8    string   // why it cannot run V8, if it was asked
	Classes []string // in Go

	HasRelay bool // for email
}

// hasFormatOf reports whether the table needs a release already. Older gateways then get no table.
func (c *Cluster) hasFormatOf(r Release) bool { return ReleaseOf(c.Table.Head.Format) >= r }

// listOlder describes the processes that may lack a feature.
func (c *Cluster) listOlder(f *feature) (all []string) {
	old := "a version before " + f.since.String()
	if f.since == V030 {
		old = V020.String()
	}

	for _, m := range c.Members {
		switch {
		case m.Release >= f.since:
		case m.Silent:
			all = append(all, m.Name+" does not answer and may run "+old)
		case f.since > V040: // a node of 0.4.0 that collects the answers drops what shows more
			all = append(all, m.Name+" may run "+old)
		default:
			all = append(all, m.Name+" runs "+old)
		}
	}
	if len(all) > 0 || f.onlyNodes || c.hasFormatOf(f.since) {
		return all
	}

	for _, p := range c.Followers {
		if p.Release < f.since {
			all = append(all, p.Name+" runs "+old)
		}
	}
	return all
}
