package cmd

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/cmd/internal/cli"
	"github.com/ringfence/ringfence/node"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/transport"
)

// finding describes a problem and its remedy.
type finding struct {
	Cause   string `json:"cause"` // a short name that does not change
	Problem string `json:"problem"`
	Advice  string `json:"advice"`
	Note    bool   `json:"note,omitempty"` // worth knowing; nothing is broken
}

// diagnosis is what the command prints as JSON.
type diagnosis struct {
	OK       bool      `json:"ok"`
	Findings []finding `json:"findings"`
}

func (a *app) doctorCommand() *cobra.Command {
	var f clientFlags
	var asJSON bool
	c := &cobra.Command{
		Use:   "doctor",
		Short: "Diagnose the cluster's problems, and suggest remedies",
		Long: `Diagnose the cluster's problems, and suggest remedies. The exit code is 0 if there
is no problem, and 1 otherwise.

The command checks each node's disk and clock, which members it reaches, and which objects refuse
calls. See cmd/docs/troubleshooting.md for more.`,
		Example: fmt.Sprintf("  %s doctor --server 10.0.0.1:7420", a.name),
		Args:    exactly(0),
	}
	f.add(c)
	c.Flags().BoolVar(&asJSON, "json", false, "print JSON")
	c.RunE = func(c *cobra.Command, _ []string) error {
		cl, err := f.asker(c)
		if err != nil {
			return err
		}
		defer cl.Close()
		ctx, cancel := context.WithTimeout(c.Context(), f.timeout)
		defer cancel()
		s, err := statusFrom(ctx, cl.conn, cl.servers)
		if err != nil {
			return err
		}
		d := diagnosis{OK: true, Findings: diagnose(&s, examine(ctx, cl, &s))}
		wrong := 0
		for _, x := range d.Findings {
			if !x.Note {
				wrong++
			}
		}
		d.OK = wrong == 0
		if asJSON {
			err = writeJSON(a.out, &d)
		} else {
			err = a.writeDiagnosis(&d)
		}
		if err == nil && wrong > 0 {
			err = fmt.Errorf("%s found", plural(wrong, "problem"))
		}
		return err
	}
	return c
}

func (a *app) writeDiagnosis(d *diagnosis) error {
	var b strings.Builder
	for _, x := range d.Findings {
		fmt.Fprintf(&b, "%s\n    %s\n", cli.OnLine(x.Problem), cli.OnLine(x.Advice))
	}
	if d.OK {
		b.WriteString("nothing is wrong\n")
	}
	_, err := fmt.Fprint(a.out, b.String())
	return err
}

// examined is the result of one node's checkup.
type examined struct {
	node.Checkup
	id    string
	err   error
	ahead time.Duration // how far the node's clock is ahead of this machine's
	doubt time.Duration // uncertainty of ahead
}

// examine requests a checkup from all nodes concurrently.
func examine(ctx context.Context, cl *asker, s *node.Status) []examined {
	out := make([]examined, len(s.Nodes))
	var wg sync.WaitGroup
	for i, n := range s.Nodes {
		wg.Go(func() {
			x := &out[i]
			x.id = n.ID
			ctx, cancel := context.WithTimeout(ctx, transport.MinAttemptTimeout+time.Second)
			defer cancel()
			checkup, err := ops.At(cl.conn, n.Addr).Checkup(ctx)
			if err == nil {
				x.Checkup = *checkup
			}
			// The node reads its clock last, so compare it with the time of the response.
			x.err, x.ahead, x.doubt = err, time.Until(x.Now), clockDoubt
		})
	}
	wg.Wait()
	return out
}

// Clocks that differ by more than clockDrift are wrong. An answer may take clockDoubt to arrive.
const (
	clockDrift = time.Second
	clockDoubt = time.Second
)

// diagnose returns the problems of a cluster, the most serious first.
func diagnose(s *node.Status, nodes []examined) []finding {
	all := []finding{} // not nil, so that JSON has [] and not null
	add := func(cause, advice, problem string, args ...any) {
		all = append(all, finding{Cause: cause, Problem: fmt.Sprintf(problem, args...),
			Advice: advice})
	}
	names := func(ids []string) string { return strings.Join(ids, ", ") }
	if s.Unowned > 0 {
		add("no-majority",
			"start the nodes that are down, or repair the network between them: "+
				"a shard needs a majority",
			"%d of %d shards have no owner, so calls to their objects wait%s",
			s.Unowned, s.Shards, some(s.UnownedShards))
	}
	builds := map[string][]string{}
	revive := "start it again, or let another node join: too few nodes are left to replace it"
	alive := 0
	for _, n := range s.Nodes {
		if !silent(n.State) {
			alive++
		}
	}
	if 2*alive <= len(s.Nodes) { // no node can join without a majority
		revive = "start it again; if the majority is lost for good, export --from-copies saves " +
			"the data"
	} else if alive >= s.Replicas {
		revive = "start it again, or the cluster will replace it; " +
			"the command remove does that at once"
	}
	for _, n := range s.Nodes {
		if silent(n.State) {
			add("node-down", revive, "node %s at %s does not answer", n.ID, n.Addr)
		} else {
			program := n.Version + " " + n.Build
			builds[program] = append(builds[program], n.ID)
		}
		if n.Disk != "" {
			add("disk",
				"check what fills or slows the disk of --data; a node exits when its disk is full",
				"node %s: %s", n.ID, n.Disk)
		}
		if n.Certificate != "" {
			add("certificate", "issue a new certificate into its --tls directory",
				"node %s: its certificate %s", n.ID, n.Certificate)
		}
	}
	for _, h := range s.Halted {
		add("halted",
			"restart the node; if it halts again, let it join as a new node, with a new, "+
				"empty --data directory",
			"node %s: its copy of %s has halted: %s", h.Node, h.Group, h.Cause)
	}
	for _, r := range s.Refused {
		if r.Refused > 0 {
			add("impossible-messages",
				"the sender's software or hardware is faulty: stop it, and check both",
				"node %s sent %d inconsistent messages to node %s", r.From, r.Refused, r.By)
		}
	}
	all = append(all, diagnoseNodes(s, nodes)...)
	for _, q := range s.Quarantined {
		add("quarantined",
			"if the logs of those nodes show a crash, fix the method and deploy it; otherwise wait",
			"object %s does not run until %s: nodes stopped answering while its method %s ran, "+
				"which may have crashed them",
			q.Object, q.Until.Format(time.RFC3339), q.Method)
	}
	if len(builds) > 1 || len(s.Differences) > 0 {
		var classes []string
		for _, d := range s.Differences {
			classes = append(classes, d.Class)
		}
		text := "the nodes run different programs"
		if len(classes) > 0 {
			text += ", which differ in class " + names(classes)
		}
		add("mixed-builds",
			"finish the update: restart the nodes that still run the older program; "+
				"status shows them",
			"%s", text)
	}
	if open := beyondLoopback(s); len(open) > 0 {
		add("unencrypted",
			"start all nodes with --tls; until then, keep these ports private",
			"traffic to %s is not encrypted", names(open))
		all[len(all)-1].Note = true
	}
	return all
}

// silent reports whether a node in this state does not answer.
func silent(state string) bool { return state == "dead" || state == "suspect" }

// diagnoseNodes returns the problems that only the nodes' checkups show.
func diagnoseNodes(s *node.Status, nodes []examined) (all []finding) {
	state := map[string]string{}
	for _, n := range s.Nodes {
		state[n.ID] = n.State
	}
	there := func(id string) bool { return !silent(state[id]) }
	var slow, fast *examined
	for i := range nodes {
		x := &nodes[i]
		if x.err != nil {
			// A node that is down was already reported. An old node refuses the request.
			if _, answered := errors.AsType[*transport.Refused](x.err); !answered && there(x.id) {
				all = append(all, finding{
					Cause: "silent",
					Problem: fmt.Sprintf(
						"node %s serves others, but did not answer this command: %v",
						x.id, oneLine(x.err.Error())),
					Advice: "programs on this machine may not reach it either: " +
						"look for a firewall, or a wrong --advertise-listen",
				})
			}
			continue
		}
		for _, to := range x.Unreached {
			if there(to) {
				all = append(all, finding{
					Cause: "one-way",
					Problem: fmt.Sprintf("node %s does not reach node %s, which others reach",
						x.id, to),
					Advice: "look for a firewall or route that lets traffic pass " +
						"in only one direction",
				})
			}
		}
		if x.AwaitsImport != "" && !slices.ContainsFunc(all,
			func(f finding) bool { return f.Cause == "import" }) {
			all = append(all, finding{
				Cause: "import",
				Problem: fmt.Sprintf("an import has not finished: objects such as %s are half "+
					"stored, "+
					"or their alarms are held", x.AwaitsImport),
				Advice: "unless it is still running, repeat it; add --skip-existing if objects " +
					"have run since",
			})
		}
		for _, text := range x.Notices {
			all = append(all, finding{
				Cause:   "class",
				Problem: fmt.Sprintf("node %s: %s", x.id, text),
				Advice:  "fix the class and deploy it",
			})
		}
		for _, h := range x.Hot {
			all = append(all, finding{
				Cause: "hot-object",
				Problem: fmt.Sprintf("object %s refused %d calls recently: it is overloaded",
					h.Object, h.Refused),
				Advice: "divide its work among several objects, or call it less often",
			})
		}
		if slow == nil || x.ahead < slow.ahead {
			slow = x
		}
		if fast == nil || x.ahead > fast.ahead {
			fast = x
		}
	}
	if slow != nil && fast.ahead-slow.ahead > clockDrift+fast.doubt {
		all = append(all, finding{
			Cause: "clocks",
			Problem: fmt.Sprintf("the clock of node %s is %v ahead of the clock of node %s",
				fast.id,
				(fast.ahead - slow.ahead).Round(100*time.Millisecond), slow.id),
			Advice: "synchronize the clocks with NTP: alarms fire by their owner's clock",
		})
	}
	return all
}

// beyondLoopback returns the addresses of nodes that other machines can reach without TLS.
func beyondLoopback(s *node.Status) (out []string) {
	for _, n := range s.Nodes {
		if n.Encrypted || silent(n.State) { // Encrypted is unknown for a silent node
			continue
		}
		host, _, err := net.SplitHostPort(n.Addr)
		if ip := net.ParseIP(host); err == nil && host != "localhost" &&
			(ip == nil || !ip.IsLoopback()) {
			out = append(out, n.Addr)
		}
	}
	return out
}
