package objectcmd

import (
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/cmd/internal/shell/cli"
	"github.com/ringfence/ringfence/node/admin/value"
	"github.com/ringfence/ringfence/node/admin/value/plain"
	"github.com/ringfence/ringfence/node/ops"
)

// NewObjects returns the command objects.
func NewObjects(a *shell.App) *cobra.Command {
	var f shell.ClientFlags
	var q ops.ObjectsRequest
	var asJSON, long bool
	c := &cobra.Command{
		Use:   "objects CLASS",
		Short: "List the stored objects of a class",
		Long: `List the objects of a class that have stored data, in key order, without waking
them.

If there are more results, the last line on stderr shows how to continue. A
cursor stays valid while objects are created and deleted: an object that exists
throughout is listed exactly once.`,
		Example: fmt.Sprintf("  %s objects Counter --prefix user/ --limit 100", a.Name),
		Args:    shell.Exactly(1),
	}
	f.Add(c)
	f.AddPlace(c)
	c.Flags().StringVar(&q.Prefix, "prefix", "", "only objects whose keys begin with this `text`")
	c.Flags().IntVar(&q.Limit, "limit", ops.ObjectsDefault,
		fmt.Sprintf("how many to list, at most %d", ops.ObjectsMax))
	c.Flags().StringVar(&q.Cursor, "cursor", "",
		"continue from this `cursor`, which an earlier list returned")
	c.Flags().BoolVar(&long, "long", false, "also show size, alarm and last error")
	c.Flags().BoolVar(&asJSON, "json", false, "print JSON")
	c.RunE = func(c *cobra.Command, args []string) error {
		q.Class = args[0]
		if err := hosting.ValidateClass(q.Class); err != nil {
			return shell.Usagef(c, "%v", err)
		}
		if err := shell.CheckPrefix(c, q.Prefix); err != nil {
			return err
		}
		if q.Limit < 1 || q.Limit > ops.ObjectsMax {
			return shell.Usagef(c, "--limit %d: want 1 to %d", q.Limit, ops.ObjectsMax)
		}
		cl, err := f.Asker(c)
		if err != nil {
			return err
		}
		defer cl.Close()
		found, err := cl.Objects(c.Context(), q)
		if err != nil {
			return err
		}
		if long {
			if err := summarizeObjects(c.Context(), a, cl, found.Objects); err != nil {
				return err
			}
		}
		if asJSON {
			return shell.WriteJSON(a.Out, found)
		}
		var lines strings.Builder
		if long {
			writeSummaries(&lines, found.Objects)
		} else {
			for _, o := range found.Objects {
				lines.WriteString(cli.OnLine(o.Object) + "\n")
			}
		}
		if _, err := io.WriteString(a.Out, lines.String()); err != nil {
			return err
		}
		if len(found.Objects) == 0 && len(found.Serving) == 0 {
			fmt.Fprintf(a.Err, "no node serves class %s, and none of its objects is stored\n",
				q.Class)
		}
		if found.Copied > 0 {
			sayCopied(a)
		}
		if found.Cursor != "" {
			fmt.Fprintf(a.Err, "there are more: --cursor %s\n", found.Cursor)
		}
		return nil
	}
	return c
}

// sayCopied warns that the data came from a copy and not from the owner.
func sayCopied(a *shell.App) {
	fmt.Fprintln(a.Err, "some shards have no owner: their latest writes may be missing")
}

// NewInspect returns the command inspect.
func NewInspect(a *shell.App) *cobra.Command {
	var f shell.ClientFlags
	var q ops.InspectRequest
	var asJSON bool
	c := &cobra.Command{
		Use:   "inspect CLASS/KEY",
		Short: "Show an object's owner, size and pending work",
		Long: `Show an object's owner, size, alarm, expiry, index entries, schedules and
pending outgoing messages, without waking it. Failing schedules and messages
come first, with their number of attempts and last error. Each facet that stores
data is listed with its own size. For a run of a flow or a workflow, it also
shows the state and the steps. CLASS may be the name or the class_name of a
workflow.`,
		Example: fmt.Sprintf("  %s inspect Counter/hello", a.Name),
		Args:    shell.Exactly(1),
	}
	f.Add(c)
	f.AddPlace(c)
	c.Flags().IntVar(&q.Limit, "limit", ops.InspectDefault,
		fmt.Sprintf("how many schedules, messages and facets to list; at most %d of each",
			ops.InspectMax))
	c.Flags().StringVar(&q.FacetCursor, "cursor", "",
		"continue the list of facets from this `cursor`")
	c.Flags().BoolVar(&asJSON, "json", false, "print JSON")
	c.RunE = func(c *cobra.Command, args []string) (err error) {
		id, err := parseInspected(args[0])
		if err != nil {
			return shell.Usagef(c, "%v", err)
		}
		if q.Limit < 1 || q.Limit > ops.InspectMax {
			return shell.Usagef(c, "--limit %d: want 1 to %d", q.Limit, ops.InspectMax)
		}
		cl, err := f.Asker(c)
		if err != nil {
			return err
		}
		defer cl.Close()
		i, err := inspectByName(c.Context(), cl, id, q)
		if err != nil {
			return err
		}
		if asJSON {
			return shell.WriteJSON(a.Out, i)
		}
		return writeInspection(a.Out, i)
	}
	return c
}

func writeInspection(w io.Writer, i *ops.Inspection) error {
	t := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	row := func(name, format string, args ...any) {
		fmt.Fprintf(t, "%s\t%s\n", name, cli.OnLine(fmt.Sprintf(format, args...)))
	}
	row("object", "%s", i.Object)
	row("shard", "%d", i.Shard)
	if i.Owner == nil {
		row("owner", "none: this data is from a replica")
	} else {
		row("owner", "%s  %s  token %d", i.Owner.ID, i.Owner.Addr, i.Token)
	}
	for _, n := range i.Copies {
		row("replica", "%s  %s", n.ID, n.Addr)
	}
	least := ""
	if i.Partial {
		least = "at least "
	}
	row("stored", "%s%s, %s", least, shell.Plural(i.Keys, "key"), shell.Plural(int(i.Bytes),
		"byte"))
	if i.Database > 0 {
		row("database", "%d bytes", i.Database)
	}
	writeFacets(row, i)
	if i.StateVersion > 0 {
		row("state version", "%d", i.StateVersion)
	}
	if i.MoreIdempotent {
		row("idempotency keys", "at least %d", i.Idempotent)
	} else if i.Idempotent > 0 {
		row("idempotency keys", "%d", i.Idempotent)
	}
	if i.Sockets > 0 {
		row("open sockets", "%d", i.Sockets)
	}
	if i.Alarm != nil && i.Alarm.IsFailed() {
		row("failed alarm", "%s, set aside at %s: %s", i.Alarm.At.Format(time.RFC3339Nano),
			i.Alarm.FailedAt.Format(time.RFC3339), i.Alarm.Error)
		row("", "run it with schedule run %[1]s --alarm, or discard it with drop %[1]s --alarm",
			ops.ShellWord(i.Object))
	} else if i.Alarm != nil {
		text := i.Alarm.At.Format(time.RFC3339Nano)
		if i.Alarm.Failures > 0 {
			text += fmt.Sprintf(", failed %d times, next attempt at %s", i.Alarm.Failures,
				i.Alarm.Due.Format(time.RFC3339Nano))
		}
		if i.AlarmHeld {
			text += "; it does not fire until its import is repeated and succeeds"
		}
		row("alarm", "%s", text)
	}
	if i.Unfinished {
		row("import", "unfinished: the object does not run until it is imported again or deleted")
	}
	if i.WrittenBy != "" {
		row("written by", "version %s", i.WrittenBy)
	}
	if !i.Rewound.IsZero() {
		row("rewound", "%s", i.Rewound.Format(time.RFC3339))
	}
	if c := i.Closed; c != nil {
		row("closed", "for a rewind to restore point %s: the object does not run", c.Moment)
		if c.Undo != "" {
			row("undo", "%s", c.Undo)
		}
		if c.Error != "" {
			row("stuck", "%s", c.Error)
		}
	}
	switch {
	case len(i.Running) > 0:
		row("running", "%s", strings.Join(i.Running, ", "))
	case i.Active:
		row("running", "nothing; it is in memory")
	default:
		row("running", "nothing; it is not in memory")
	}
	if e := i.LastError; e != nil {
		row("last error", "%s  %s: %s", e.At.Format(time.RFC3339), e.Method, *e.Error)
	}
	work := i.InspectedWork
	if i.Run != nil {
		writeRun(row, i.Run)
		work.Indexes = nil // its only entry repeats the row "run"
	}
	writeWork(row, &work)
	return t.Flush()
}

// NewStorage returns the command storage.
func NewStorage(a *shell.App) *cobra.Command {
	var f shell.ClientFlags
	var prefix string
	var asJSON, isPlain bool
	c := &cobra.Command{
		Use:   "storage CLASS/KEY",
		Short: "Print an object's stored keys and values",
		Long: `Print an object's stored keys and values, without waking it.

Each line has a key, a tab and a JSON value. Values that JSON cannot represent
are tagged as in an export, for example {"$bytes":"aGk="}. The data is read in
consistent snapshots of 4 MiB; use "export" for a single snapshot of a larger
object. Each facet has keys of its own, which only --facet shows.`,
		Example: fmt.Sprintf("  %s storage Map/settings --prefix user/", a.Name),
		Args:    shell.Exactly(1),
	}
	f.AddForEach(c)
	f.AddPlace(c)
	c.Flags().StringVar(&prefix, "prefix", "", "only keys that begin with this `text`")
	facet := AddFacetFlag(c)
	c.Flags().BoolVar(&isPlain, "plain", false,
		"print values such as a Map, a Set or an error as plain JSON, without their types")
	c.Flags().BoolVar(&asJSON, "json", false, "print JSON")
	c.RunE = func(c *cobra.Command, args []string) error {
		object, err := shell.ObjectArgument(c, args)
		if err != nil {
			return err
		}
		cl, err := f.Asker(c)
		if err != nil {
			return err
		}
		defer cl.Close()
		out := storageWriter{w: a.Out, asJSON: asJSON, isPlain: isPlain}
		q := ops.StorageRequest{Object: object, Facet: facet(), Prefix: value.Text(prefix)}
		for {
			page, err := cl.Storage(c.Context(), q)
			if err != nil {
				return err
			}
			if page.Copied && q.From == "" {
				sayCopied(a)
			}
			if err := out.page(page); err != nil || page.Next == nil {
				return err
			}
			q.From = *page.Next
		}
	}
	return c
}

// storageWriter writes pages as they arrive. With asJSON, they form a single JSON value.
type storageWriter struct {
	w       io.Writer
	asJSON  bool
	isPlain bool
	n       int
}

func (s *storageWriter) page(p *ops.Storage) error {
	var b strings.Builder
	if s.asJSON && s.n == 0 {
		object, _ := json.Marshal(p.Object) // text always has a JSON form
		fmt.Fprintf(&b, "{\n  \"object\": %s,\n  \"storage\": [", object)
	}
	for _, e := range p.Storage {
		val, _ := e.Value.MarshalJSON() // never fails, for values or keys
		if s.isPlain {
			if text, err := plain.JSON(e.Value); err == nil { // otherwise it keeps its tags
				val = []byte(text)
			}
		}
		if !s.asJSON {
			fmt.Fprintf(&b, "%s\t%s\n", cli.OnLine(string(e.Key)), val)
			continue
		}
		if s.n > 0 {
			b.WriteByte(',')
		}
		key, _ := e.Key.MarshalJSON()
		fmt.Fprintf(&b, "\n    {\"key\": %s, \"value\": %s}", key, val)
		s.n++
	}
	if s.asJSON && p.Next == nil {
		b.WriteString("\n  ]\n}\n")
	}
	_, err := io.WriteString(s.w, b.String())
	return err
}
