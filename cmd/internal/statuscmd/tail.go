package statuscmd

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/tail"
	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/cmd/internal/shell/cli"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring/util/sleep"
	"github.com/ringfence/ringfence/transport"
	"github.com/ringfence/ringfence/transport/tcp"
)

// NewTail returns the command tail.
func NewTail(a *shell.App) *cobra.Command {
	var f shell.ClientFlags
	var q tail.Question
	var asJSON, noFollow bool
	c := &cobra.Command{
		Use:   "tail [WORKER | CLASS[/KEY]]…",
		Short: "Stream live events and logs from all nodes",
		Long: `Stream completed events and their logs from all nodes, including nodes that join
later. Press Ctrl-C to stop. The name of a Worker selects its requests, also at
gateways, and the events of its objects.

Tailing never blocks objects. If the output is read too slowly, the command
drops events and reports how many. With --since, it starts with the errors that
the nodes have kept, and with recent events that took more than a second,
oldest first. With --no-follow, it exits after them.`,
		Example: fmt.Sprintf("  %s tail my-shop --since 1d\n  %[1]s tail Stock --outcome error",
			a.Name),
		Args: cobra.ArbitraryArgs,
	}
	f.AddServers(c)
	c.Flags().StringVar(&q.Filter.Prefix, "prefix", "",
		"only objects whose keys begin with this `text`")
	c.Flags().StringVar(&q.Filter.Method, "method", "", "only events of this `method`")
	c.Flags().StringVar(&q.Filter.Outcome, "outcome", "",
		"only events with this `outcome`: "+strings.Join(tail.Outcomes, ", "))
	c.Flags().StringVar(&q.Filter.Search, "search", "",
		"only events with this `text` in their path, object, error or logs")
	c.Flags().String("trace", "", "only events of the trace with this `ID` or traceparent")
	c.Flags().DurationVar(&q.Since, "since", 0,
		"start with past errors and slow events up to this age, such as 5m or 1d")
	c.Flags().BoolVar(&noFollow, "no-follow", false, "exit after the past events of --since")
	c.Flags().BoolVar(&asJSON, "json", false, "print JSON lines")
	c.RunE = func(c *cobra.Command, args []string) error {
		for _, object := range args {
			if err := checkTailed(object); err != nil {
				return shell.Usagef(c, "%v", err)
			}
		}
		if err := shell.CheckPrefix(c, q.Filter.Prefix); err != nil {
			return err
		}
		if q.Filter.Outcome != "" && !slices.Contains(tail.Outcomes, q.Filter.Outcome) {
			return shell.Usagef(c, "--outcome %s: want one of %s", cli.Shown(q.Filter.Outcome),
				strings.Join(tail.Outcomes, ", "))
		}
		if noFollow && q.Since <= 0 {
			return shell.Usagef(c, "--no-follow needs --since, such as --since 1d")
		}
		trace, err := shell.ReadTraceFlag(c)
		if err != nil {
			return err
		}
		q.Filter.Objects, q.Filter.Trace, q.Wait = args, trace.ID(), ops.TailWait
		f.Timeout = shell.DialTimeout
		cl, err := f.Asker(c)
		if err != nil {
			return err
		}
		defer cl.Close()
		t := Follower{App: a, Asker: cl, Query: q, AsJSON: asJSON, addrs: map[string]string{}}
		t.noFollow = noFollow
		return t.run(c.Context())
	}
	return c
}

// workerName needs a letter. A bare number is more likely meant as a count of lines.
var workerName = regexp.MustCompile(`^[\w-]*[A-Za-z][\w-]*$`)

// checkTailed checks an argument of tail. After a Worker's name, a key is a path.
func checkTailed(object string) error {
	name, _, one := strings.Cut(object, "/")
	switch err := hosting.ValidateClass(name); {
	case err != nil && workerName.MatchString(name):
		return nil
	case one:
		_, err = actor.ParseID(object)
		return err
	default:
		return err
	}
}

// Intervals and timeouts of a tail.
const (
	tailLook  = time.Second // between two checks for new nodes
	tailAsk   = 3 * time.Second
	tailPause = 300 * time.Millisecond // before a failed request is retried
)

// Follower prints the records of all nodes.
type Follower struct {
	App    *shell.App
	Asker  *shell.Asker
	Query  tail.Question
	AsJSON bool
	server string // gave the last status; only run uses it

	noFollow bool
	noteOnce sync.Once // all nodes send the same note
	// begun has the next request to each node whose past is printed. It is set before follow runs.
	begun map[string]tail.Question

	mu     sync.Mutex
	addrs  map[string]string // of the nodes that it follows, by ID
	listed []ops.NodeStatus  // by the last status
	failed error             // ends the tail
}

func (t *Follower) run(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	var wg sync.WaitGroup
	defer wg.Wait()
	defer cancel()
	look := time.NewTicker(tailLook)
	defer look.Stop()
	for first := true; ; first = false {
		s, err := t.status(ctx)
		if err != nil && first {
			return err
		}
		if first && t.noFollow {
			t.warnOfUnknownNames(ctx)
		} else if first {
			wg.Go(func() { t.warnOfUnknownNames(ctx) }) // events would be missed meanwhile
		}
		if first && t.Query.Since > 0 {
			if err := t.printPast(ctx, s.Nodes); err != nil || t.noFollow {
				return err
			}
		}
		for _, n := range s.Nodes {
			if t.meet(n) {
				wg.Go(func() { t.follow(ctx, n.ID) })
			}
		}
		select {
		case <-ctx.Done():
			return t.broken()
		case <-look.C:
		}
		if err := t.broken(); err != nil {
			return err
		}
	}
}

// status asks for the nodes of the cluster. If --server does not answer, it asks the nodes that it
// follows, and stays with the first that does.
func (t *Follower) status(ctx context.Context) (s ops.Status, err error) {
	var choices [][]string
	if t.server != "" {
		choices = append(choices, []string{t.server})
	}
	choices = append(choices, t.Asker.Servers)
	t.mu.Lock()
	for _, addr := range t.addrs {
		if addr != "" && addr != t.server {
			choices = append(choices, []string{addr})
		}
	}
	t.mu.Unlock()
	for _, servers := range choices {
		asking, done := context.WithTimeout(ctx, tailAsk)
		s, err = t.listNodes(asking, servers)
		done()
		if err != nil {
			continue
		}
		t.server = ""
		if len(servers) == 1 {
			t.server = servers[0]
		}
		t.mu.Lock()
		t.listed = s.Nodes
		t.mu.Unlock()
		break
	}
	return s, err
}

// listNodes returns a status that has at least the nodes' IDs and addresses.
func (t *Follower) listNodes(ctx context.Context, servers []string) (s ops.Status, _ error) {
	if info, _ := t.Asker.Conn.DescribeToken(); info.Role != tcp.RoleDeployer {
		return shell.StatusFrom(ctx, t.Asker.Conn, servers)
	}
	r, err := ops.At(t.Asker.Conn, servers...).Ring(ctx) // a deployer may not see the status
	if err != nil {
		return s, err
	}
	for _, m := range r.Members() {
		s.Nodes = append(s.Nodes, ops.NodeStatus{ID: m.ID.String(), Addr: m.Addr})
	}
	return s, nil
}

// forget drops a node if the cluster no longer lists it, and reports whether it did.
func (t *Follower) forget(id string) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.listed) == 0 ||
		slices.ContainsFunc(t.listed, func(n ops.NodeStatus) bool { return n.ID == id }) {
		return false
	}
	delete(t.addrs, id)
	return true
}

// meet records a node's address. It reports whether the node is new.
func (t *Follower) meet(n ops.NodeStatus) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	_, known := t.addrs[n.ID]
	if n.Addr != "" || !known {
		t.addrs[n.ID] = n.Addr // it may have been started again at another address
	}
	return !known
}

func (t *Follower) addr(id string) string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.addrs[id]
}

func (t *Follower) broken() error {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.failed
}

func (t *Follower) fail(err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.failed == nil {
		t.failed = err
	}
}

func (t *Follower) Say(format string, args ...any) {
	t.mu.Lock()
	defer t.mu.Unlock()
	fmt.Fprintf(t.App.Err, format+"\n", args...)
}

// follow polls one node for records until ctx ends. It keeps polling a node that stops or dies,
// because the node may come back, until the cluster has removed it.
func (t *Follower) follow(ctx context.Context, id string) {
	q, known := t.begun[id]
	if !known {
		q = t.firstQuestion(id)
	}
	lost := uint64(0)
	silent := false
	for ctx.Err() == nil {
		answer, err := t.Ask(ctx, t.addr(id), &q)
		if isForbidden(err) {
			t.fail(err) // asking again would not help
			return
		}
		if err != nil {
			if ctx.Err() == nil && !silent {
				t.Say("node %s does not answer: events that ended there may be missing (%s)", id,
					cli.OnLine(shell.OneLine(err.Error())))
			}
			if t.forget(id) {
				t.Say("node %s has left the cluster", id)
				return
			}
			silent = true
			sleep.For(ctx, tailPause)
			continue
		}
		switch {
		case !known:
			t.Say("following node %s", id)
		case answer.New:
			lost = 0
			t.Say("following node %s again: events that ended there meanwhile are missing", id)
		case silent && answer.Skipped == 0 && answer.Lost == lost:
			t.Say("node %s answers again; nothing is missing", id)
		case silent:
			t.Say("node %s answers again", id)
		}
		known, silent = true, false
		if n := answer.Skipped + answer.Lost - min(lost, answer.Lost); n > 0 {
			t.Say("%d events of node %s were dropped: they came faster than they were read", n, id)
			lost = answer.Lost
		}
		t.sayOmitted(id, answer.Omitted)
		t.Print(answer.Records)
		q.After, q.Since = answer.Last, 0
	}
}

func (t *Follower) firstQuestion(id string) tail.Question {
	q := t.Query
	q.Node = id
	q.Reader = rand.Text()
	return q
}

func isForbidden(err error) bool {
	e, ok := errors.AsType[*transport.Refused](err)
	return ok && e.Code == transport.CodeForbidden
}

func (t *Follower) Ask(ctx context.Context, addr string,
	q *tail.Question) (*tail.Answer, error) {
	if addr == "" { // the client would ask any node
		return nil, errors.New("its address is not known")
	}
	ctx, cancel := context.WithTimeout(ctx, tailAsk)
	defer cancel()

	answer, err := ops.At(t.Asker.Conn, addr).Tail(ctx, q)
	if err == nil && answer.Note != "" {
		t.noteOnce.Do(func() { t.Say("note: %s", cli.OnLine(answer.Note)) })
	}
	return answer, err
}

func (t *Follower) Print(records []*tail.Record) {
	var b strings.Builder
	for _, r := range records {
		if t.AsJSON {
			e := json.NewEncoder(&b)
			e.SetEscapeHTML(false)
			_ = e.Encode(r) // it came as JSON
			continue
		}
		writeRecord(&b, r)
	}
	t.mu.Lock()
	_, err := fmt.Fprint(t.App.Out, b.String())
	t.mu.Unlock()
	if err != nil {
		t.fail(err)
	}
}
