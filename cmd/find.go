package cmd

import (
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/index"
	"github.com/ringfence/ringfence/cmd/internal/cli"
	"github.com/ringfence/ringfence/node"
	"github.com/ringfence/ringfence/transport/client"
)

func (a *app) findCommand() *cobra.Command {
	var f clientFlags
	var q actor.Query
	var from, to string
	var asJSON bool
	c := &cobra.Command{
		Use:   "find CLASS INDEX",
		Short: "List the objects of a class in the order of one of its indexes",
		Long: `List the objects of a class in the order of one of its indexes, with the values of
their entries. No object wakes up.

A bound is an integer, a time in RFC 3339, or else a string. In double quotes it is always a string.
If there may be more, the last line on stderr says how to continue.`,
		Example: fmt.Sprintf("  %s find Lot open --from 2030-01-01T00:00:00Z --limit 10", a.name),
		Args:    exactly(2),
	}
	f.add(c)
	c.Flags().StringVar(&from, "from", "", "no entries before this `bound`")
	c.Flags().StringVar(&to, "to", "", "no entries after this `bound`")
	c.Flags().BoolVar(&q.Reverse, "reverse", false, "in descending order")
	c.Flags().IntVar(&q.Limit, "limit", index.DefaultLimit,
		fmt.Sprintf("how many to list, at most %d", index.MaxLimit))
	c.Flags().StringVar(&q.After, "cursor", "",
		"continue from this `cursor`, which an earlier list returned")
	c.Flags().BoolVar(&asJSON, "json", false, "print JSON")
	c.RunE = func(c *cobra.Command, args []string) error {
		q.Class, q.Index, q.From, q.To = args[0], args[1], parseBound(from), parseBound(to)
		if q.Limit < 1 || q.Limit > index.MaxLimit {
			return usagef(c, "--limit %d: want 1 to %d", q.Limit, index.MaxLimit)
		}
		if _, err := index.NewRequest(q); err != nil {
			return usagef(c, "%s", queryFlags.Replace(err.Message))
		}
		ctx, cl, done, err := f.dial(c, client.Options{})
		if err != nil {
			return err
		}
		defer done()
		found, err := cl.Find(ctx, q)
		if err != nil {
			return err
		}
		return a.writeFound(&q, found, asJSON)
	}
	return c
}

// queryFlags names the fields of a query as the command line does.
var queryFlags = strings.NewReplacer("Query.Class", "CLASS", "Query.Index", "INDEX",
	"Query.From", "--from", "Query.To", "--to", "Query.After", "--cursor")

// parseBound reads --from or --to. The empty text is no bound.
func parseBound(text string) any {
	if text == "" {
		return nil
	}
	if n, err := strconv.ParseInt(text, 10, 64); err == nil {
		return n
	}
	if t, err := time.Parse(time.RFC3339, text); err == nil {
		return t
	}
	if len(text) >= 2 && text[0] == '"' && text[len(text)-1] == '"' {
		return text[1 : len(text)-1]
	}
	return text
}

func (a *app) writeFound(q *actor.Query, found []actor.Found, asJSON bool) error {
	type entry struct {
		Object string     `json:"object"`
		Key    string     `json:"key"`
		Value  node.Value `json:"value"`
	}
	out := struct {
		Found  []entry `json:"found"`
		Cursor string  `json:"cursor,omitempty"` // of the next page
	}{Found: []entry{}}
	for _, f := range found {
		out.Found = append(out.Found, entry{q.Class + "/" + f.Key, f.Key,
			actor.SharedBytes(f.Value)})
	}
	if len(found) == q.Limit {
		out.Cursor = found[q.Limit-1].Cursor
	}
	if asJSON {
		return writeJSON(a.out, out)
	}
	var lines strings.Builder
	for _, e := range out.Found {
		value, err := e.Value.MarshalJSON()
		if err != nil {
			return err
		}
		fmt.Fprintf(&lines, "%s\t%s\n", cli.OnLine(e.Object), cli.OnLine(string(value)))
	}
	if _, err := io.WriteString(a.out, lines.String()); err != nil {
		return err
	}
	if out.Cursor != "" {
		fmt.Fprintf(a.err, "there may be more: --cursor %s\n", out.Cursor)
	}
	return nil
}
