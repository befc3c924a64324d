package statuscmd

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/node/admin"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring/util/sleep"
	"github.com/ringfence/ringfence/transport/client"
	"github.com/ringfence/ringfence/transport/client/inner"
)

// leaveTime is the default --timeout of leave. Even a healthy node needs minutes if its shards are
// large or have long work.
const leaveTime = 10 * time.Minute

// NewLeave returns the command leave.
func NewLeave(a *shell.App) *cobra.Command {
	var f changeFlags
	c := &cobra.Command{
		Use:   "leave [NODE]",
		Short: "Decommission a running node",
		Long: `Decommission a running node: it moves its replicas to other nodes, and then
exits.

NODE is an ID from "status". If you omit it, --server must name exactly one
node, which then leaves. Its shards move once their running work has ended. The
command waits for up to --timeout; the node continues to leave even after that.`,
		Args: shell.Between(0, 1),
	}
	f.add(c)
	f.Timeout = leaveTime
	c.Flag("timeout").DefValue = leaveTime.String()
	c.RunE = func(c *cobra.Command, args []string) error {
		if len(args) == 0 && len(f.Servers) != 1 {
			return shell.Usagef(c,
				"cannot tell which node should leave: pass its ID, or exactly one --server")
		}
		return changeMember(a, c, &f, "leave", args, "is leaving")
	}
	return c
}

// NewRemove returns the command remove.
func NewRemove(a *shell.App) *cobra.Command {
	var f changeFlags
	c := &cobra.Command{
		Use:   "remove NODE",
		Short: "Remove a dead node, and rebuild its replicas on other nodes",
		Long: `Remove a dead node without waiting for --replace-after, and rebuild its replicas
on other nodes.

NODE is an ID from "status". The command refuses to remove a node that is alive,
or one that a shard needs for its majority. A removed node can rejoin only as a
new node, with an empty --data directory.`,
		Args: shell.Exactly(1),
	}
	f.add(c)
	c.RunE = func(c *cobra.Command, args []string) error {
		return changeMember(a, c, &f, "remove", args, "is being removed")
	}
	return c
}

// changeFlags are the flags of leave and remove.
type changeFlags struct {
	shell.ClientFlags
	asJSON bool
}

func (f *changeFlags) add(c *cobra.Command) {
	f.ClientFlags.Add(c)
	c.Flags().BoolVar(&f.asJSON, "json", false, "print JSON")
}

// changeMember asks the cluster to let a node leave or to remove it, and waits until it is gone.
func changeMember(a *shell.App, c *cobra.Command, f *changeFlags, request string, args []string,
	doing string) error {
	id := ""
	if len(args) > 0 {
		id = args[0]
		if _, err := admin.NodeRequest(id); err != nil {
			return shell.Usagef(c, "%v", err)
		}
	}
	ctx, cl, done, err := f.Dial(c, client.Options{})
	if err != nil {
		return err
	}
	defer done()
	d, err := letGo(ctx, a, cl, f.Servers, request, id, doing)
	if err != nil {
		return err
	}
	if f.asJSON {
		return shell.WriteJSON(a.Out, d)
	}
	_, err = fmt.Fprintf(a.Out, "node %s is gone; %s left, epoch %d\n", d.Node,
		shell.Plural(d.Left, "node"), d.Epoch)
	return err
}

// departure names the node that is gone, and counts those that are left.
type departure struct {
	Node  string `json:"node"`
	Left  int    `json:"left"`
	Epoch uint64 `json:"epoch"`
}

// letGo does the work of change for the node with the given ID. An empty ID means the node at the
// only server.
func letGo(ctx context.Context, a *shell.App, cl *client.Client, servers []string, request, id,
	doing string) (departure, error) {
	s, err := shell.StatusFrom(ctx, cl, servers)
	if err != nil {
		return departure{}, err
	}
	var others []string
	for _, n := range s.Nodes {
		if id == "" && n.Addr == servers[0] {
			id = n.ID
		}
	}
	for _, n := range s.Nodes {
		if n.ID != id && n.State != "dead" {
			others = append(others, n.Addr)
		}
	}
	if len(s.Nodes) == 1 { // no other node could refuse to let the last one go
		others = servers
	}
	if id == "" {
		return departure{}, fmt.Errorf(
			"--server %s is not the advertised address of any node: "+
				"pass the node's ID, as status prints it",
			servers[0],
		)
	}
	if _, err := admin.NodeRequest(id); err != nil {
		return departure{}, err
	}
	depart := ops.At(cl, others...).Leave
	if request == "remove" {
		depart = ops.At(cl, others...).Remove
	}
	onlyThrough := isOnlyServer(ctx, cl, servers, id)
	said := ""
	say := func(text string) {
		if text != said {
			said = text
			fmt.Fprintf(a.Err, "node %s %s: %s\n", id, doing, text)
		}
	}
	for asked := false; ; {
		if !asked {
			err = depart(ctx, id)
			if asked = err == nil; !asked && !ops.Passes(err) {
				return departure{}, err
			}
		}
		if s, err = shell.StatusFrom(ctx, cl, others); err == nil &&
			!slices.ContainsFunc(s.Nodes, func(n ops.NodeStatus) bool { return n.ID == id }) {
			return departure{Node: id, Left: len(s.Nodes), Epoch: s.Epoch}, nil
		}
		switch {
		case ctx.Err() != nil:
		case err != nil && asked && onlyThrough && inner.Of(cl).Relayed() &&
			isSilent(ctx, cl, servers[0]):
			return departure{}, fmt.Errorf("cannot confirm that node %s is gone: it has stopped, "+
				"and this machine reached the others only through it; "+
				"run status with another node's address in --server", id)
		case err != nil:
			say("no other node answers; trying again")
		case !asked:
			say("cannot reach the cluster's leader; trying again")
		default:
			say(underWay(&s, id))
		}
		if sleep.For(ctx, 200*time.Millisecond) != nil {
			if !asked {
				return departure{}, fmt.Errorf(
					"no node confirmed in time that node %s is leaving, but %w; repeat the command",
					id,
					ops.ErrMayHaveRun)
			}
			return departure{}, fmt.Errorf(
				"node %s is not gone yet: %s; the change continues: watch it with status", id, said)
		}
	}
}

// isOnlyServer reports whether the node with an ID answers at the only server.
func isOnlyServer(ctx context.Context, cl *client.Client, servers []string, id string) bool {
	if len(servers) != 1 {
		return false
	}
	self, err := ops.At(cl, servers[0]).Self(ctx)
	return err == nil && self.ID == id
}

// isSilent reports whether no node answers at an address.
func isSilent(ctx context.Context, cl *client.Client, addr string) bool {
	_, err := ops.At(cl, addr).Self(ctx)
	return err != nil
}

// underWay returns what still delays the departure of a node.
func underWay(s *ops.Status, id string) string {
	text := shell.Plural(len(s.Moves), "move") + " in progress"
	for _, n := range s.Nodes {
		if n.ID != id && (n.State == "suspect" || n.State == "dead") {
			text += fmt.Sprintf("; node %s does not answer", n.ID)
		}
		if n.ID == id && n.State == "leaving" && n.Owned > 0 {
			text += "; it keeps " + shell.Plural(n.Owned, "shard") +
				" until running work has ended and another node is ready"
		}
	}
	return text
}
