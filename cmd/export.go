package cmd

import (
	"bytes"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/node"
)

func (a *app) exportCommand() *cobra.Command {
	var f clientFlags
	var db string
	c := &cobra.Command{
		Use:   "export [CLASS[/KEY]]",
		Short: "Print objects with all that they have stored, as JSON lines: a backup",
		Long: `Print objects with all that they have stored, as JSON lines: one object, all of a
class, or everything. No object wakes up. import stores them again.

Each object is as it was at one moment; one with more than 12 MiB comes in parts, which may be of
different moments. Its database needs a moment in which nobody writes to it. With --db, that holds
for a database with more than 4 MiB.

A line has the object, its alarm, the version of its state, the idempotency keys that it
remembers, its storage, and the pages of its database.

Values that JSON lacks have one name, which says what they are: {"$bytes":…} in base64,
{"$time":…}, {"$float32":…}, {"$float":"NaN"}, {"$map":[[key,value],…]} for a map whose keys are
no text, {"$wide":…} for a value with a mark of the codec, and {"$raw":…} for other msgpack.`,
		Example: fmt.Sprintf("  %s export > backup.jsonl\n  %s export Map/settings\n"+
			"  %s export Notes/ada --db ada.db", a.name, a.name, a.name),
		Args: between(0, 1),
	}
	f.addForEach(c)
	c.Flags().Bool("json", true, "the lines are always JSON")
	c.Flags().StringVar(&db, "db", "",
		"write the database of CLASS/KEY to a new `file`, in SQLite's own format")
	c.RunE = func(c *cobra.Command, args []string) error {
		var q node.ExportRequest
		if len(args) == 1 {
			q.Class, q.Key, _ = strings.Cut(args[0], "/")
			err := actor.ValidateClass(q.Class)
			if strings.Contains(args[0], "/") {
				_, err = actor.ParseID(args[0])
			}
			if err != nil {
				return usagef(c, "%v", err)
			}
		}
		if c.Flags().Changed("db") && (q.Key == "" || db == "") {
			return usagef(c, "--db %s: want one object, and a file that does not exist yet", db)
		}
		cl, err := f.asker(c)
		if err != nil {
			return err
		}
		defer cl.Close()
		if c.Flags().Changed("db") {
			return a.exportDatabase(c.Context(), cl, q.Class+"/"+q.Key, db)
		}
		return a.export(c, cl, &q)
	}
	return c
}

func (a *app) export(c *cobra.Command, cl *asker, q *node.ExportRequest) error {
	shards, found := []int{}, 0
	if q.Key != "" {
		var i node.Inspection
		if err := cl.ask(c.Context(), "inspect",
			&node.ObjectRequest{Object: q.Class + "/" + q.Key}, &i); err != nil {
			return err
		}
		shards = append(shards, int(i.Shard))
	} else {
		s, err := statusFrom(c.Context(), cl.Client, cl.servers)
		if err != nil {
			return err
		}
		for i := range s.Shards {
			shards = append(shards, i)
		}
	}
	last := time.Now()
	for n, shard := range shards {
		q.Shard, q.After = shard, node.ExportCursor{}
		for more := true; more; {
			var page node.Export
			if err := cl.ask(c.Context(), "export", q, &page); err != nil {
				return err
			}
			var lines bytes.Buffer
			for _, o := range page.Objects {
				lines.Write(o)
				lines.WriteByte('\n')
			}
			if _, err := a.out.Write(lines.Bytes()); err != nil {
				return err
			}
			if found += len(page.Objects); time.Since(last) >= progressPause {
				last = time.Now()
				fmt.Fprintf(a.err, "exported %d objects; shard %d of %d\n", found, n+1, len(shards))
			}
			if more = page.Next != nil; more {
				q.After = *page.Next
			}
		}
	}
	switch {
	case found > 0:
	case q.Key != "":
		return fmt.Errorf("object %s/%s has nothing stored", q.Class, q.Key)
	case q.Class != "": // a misspelt class must not silently give an empty backup
		fmt.Fprintf(a.err, "no object of class %s has anything stored\n", q.Class)
	default:
		fmt.Fprintln(a.err, "no object has anything stored")
	}
	return nil
}
