package statuscmd

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/cmd/internal/shell/cli"
	"github.com/ringfence/ringfence/node/health"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/transport/client"
)

// NewStatus returns the command status.
func NewStatus(a *shell.App) *cobra.Command {
	var f shell.ClientFlags
	var asJSON bool
	c := &cobra.Command{
		Use:   "status",
		Short: "Show the cluster's state, as seen by the first node that responds",
		Args:  shell.Exactly(0),
	}
	f.Add(c)
	c.Flags().BoolVar(&asJSON, "json", false, "print JSON")
	c.RunE = func(c *cobra.Command, _ []string) error {
		ctx, cl, done, err := f.Dial(c, client.Options{})
		if err != nil {
			return err
		}
		defer done()
		nodes := ops.At(cl, f.Servers...)
		s, err := nodes.Status(ctx)
		if err != nil {
			return err
		}
		if asJSON {
			return shell.WriteJSON(a.Out, s)
		}
		// The status alone shows only some problems. It is printed even if this request fails.
		h, _ := nodes.Health(ctx)
		return writeStatus(a.Out, s, h)
	}
	return c
}

// writeOtherNames lists the nodes that a change of the cluster's name has not reached, or reached
// first.
func writeOtherNames(w io.Writer, s *ops.Status) {
	for _, n := range s.Nodes {
		switch {
		case n.ClusterName == s.ClusterName:
		case n.ClusterName != "":
			fmt.Fprintf(w, "node %s has --cluster-name %s\n", n.ID, cli.OnLine(n.ClusterName))
		case n.State == "up": // a silent node's name is not known
			fmt.Fprintf(w, "node %s has no --cluster-name\n", n.ID)
		}
	}
}

// writeStatus prints a status. If h is nil, it prints the problems that the status itself shows.
func writeStatus(w io.Writer, s *ops.Status, h *ops.Health) error {
	fmt.Fprintf(
		w, "cluster %s  epoch %d  shards %d  replicas %d  tolerates %d", s.Cluster, s.Epoch,
		s.Shards, s.Replicas, s.Tolerates,
	)
	zone := func(string) string { return "" } // a cluster without zones has no such column
	if slices.ContainsFunc(s.Nodes, func(n ops.NodeStatus) bool { return n.Zone != "" }) {
		fmt.Fprintf(w, "  tolerates_zones %d", s.ToleratesZones)
		zone = func(name string) string { return cli.OnLine(cmp.Or(name, "-")) + "\t" }
	}
	if s.ClusterName != "" {
		fmt.Fprintf(w, "  name %s", cli.OnLine(s.ClusterName))
	}
	fmt.Fprintln(w)
	writeOtherNames(w, s)
	if s.Setup {
		fmt.Fprintln(w, "founded by setup")
	}
	if b := s.Backup; b != nil {
		fmt.Fprintf(w, "backup %s  %s\n", cli.OnLine(b.URL), health.BackupAge(b))
		if b.Key != "" {
			fmt.Fprintf(w, "the backup is encrypted with key %s\n", cli.OnLine(b.Key))
		} else if b.Locked != "" {
			fmt.Fprintln(w, "the backup has stopped: its writer lacks the key; run doctor")
		} else if b.Writer && b.Keys != "" {
			fmt.Fprintln(w, "the backup is not encrypted yet: all members need the key")
		}
	}
	if s.Rebalancing != nil {
		writeRebalancing(w, s.Rebalancing)
	}
	if h == nil {
		h = new(health.Diagnose(&health.Facts{Status: *s}))
	}
	for _, x := range h.Findings {
		fmt.Fprintln(w, headline(x))
	}
	if !h.OK {
		fmt.Fprintln(w, "the command doctor suggests remedies")
	}
	t := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	fmt.Fprintln(t, "ID\tADDR\tSTATE\tVERSION\tOWNED\t"+zone("ZONE")+"BUILD")
	for _, n := range s.Nodes {
		fmt.Fprintf(t, "%s\t%s\t%s\t%s\t%d\t%s%s\n", n.ID, n.Addr, n.State, n.Version, n.Owned,
			zone(n.Zone), cli.OnLine(n.Build))
	}
	writeDifferences(t, s.Differences)
	if len(s.Quarantined) > 0 {
		fmt.Fprintln(t, "\nQUARANTINED\tUNTIL\tFATAL METHOD")
		for _, q := range s.Quarantined {
			fmt.Fprintf(t, "%s\t%s\t%s\n", cli.OnLine(q.Object), q.Until.Format(time.RFC3339),
				cli.OnLine(q.Method))
		}
	}
	if len(s.Moves) > 0 {
		fmt.Fprintln(t, "\nMOVING\tSTEP\tNODE")
		for _, m := range s.Moves {
			fmt.Fprintf(t, "%s\t%s\t%s\n", m.Group, m.Step, m.Node)
		}
	}
	return t.Flush()
}

func writeRebalancing(w io.Writer, r *ops.Rebalancing) {
	left := "time left unknown"
	if r.SecondsLeft > 0 {
		left = fmt.Sprintf("about %v left", time.Duration(r.SecondsLeft)*time.Second)
	}
	fmt.Fprintf(w, "rebalancing: %d of %d replicas, %d of %d hand-overs, %s\n", r.Replicas.Done,
		r.Replicas.Total, r.HandOvers.Done, r.HandOvers.Total, left)
}

// NewWhere returns the command where.
func NewWhere(a *shell.App) *cobra.Command {
	var f shell.ClientFlags
	var asJSON bool
	c := &cobra.Command{
		Use:   "where CLASS/KEY",
		Short: "Show the nodes that own and replicate an object",
		Args:  shell.Exactly(1),
	}
	f.Add(c)
	c.Flags().BoolVar(&asJSON, "json", false, "print JSON")
	c.RunE = func(c *cobra.Command, args []string) error {
		id, err := actor.ParseID(args[0])
		if err != nil {
			return shell.Usagef(c, "%v", err)
		}
		ctx, cl, done, err := f.Dial(c, client.Options{})
		if err != nil {
			return err
		}
		defer done()
		where, err := ops.At(cl, f.Servers...).Where(ctx, id)
		if err != nil {
			return err
		}
		if asJSON {
			return shell.WriteJSON(a.Out, where)
		}
		return writeWhere(a.Out, where)
	}
	return c
}

func writeWhere(w io.Writer, where *ops.Where) error {
	fmt.Fprintf(w, "%s  shard %d  epoch %d  token %d\n", cli.OnLine(where.Object), where.Shard,
		where.Epoch, where.Token)
	t := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	fmt.Fprintln(t, "ROLE\tID\tADDR")
	if where.Owner.ID == "" {
		fmt.Fprintln(t, "owner\tcurrently unknown\t")
	} else {
		fmt.Fprintf(t, "owner\t%s\t%s\n", where.Owner.ID, where.Owner.Addr)
	}
	for _, r := range where.Replicas {
		fmt.Fprintf(t, "replica\t%s\t%s\n", r.ID, r.Addr)
	}
	return t.Flush()
}
