package objectcmd

import (
	"errors"
	"fmt"
	"io"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/index"
	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/cmd/internal/shell/cli"
	"github.com/ringfence/ringfence/node/admin/value"
	"github.com/ringfence/ringfence/transport/client"
)

// NewFind returns the command find.
func NewFind(a *shell.App) *cobra.Command {
	var f shell.ClientFlags
	var q actor.Query
	var from, to string
	var asJSON bool
	c := &cobra.Command{
		Use:   "find CLASS INDEX",
		Short: "Query a secondary index of a class",
		Long: `Query a secondary index of a class, without waking any object. The command lists
objects in index order, each with its entry's sort key and value.

A bound is parsed as an integer or an RFC 3339 time, and otherwise as a string.
Dates and times in other formats are rejected as ambiguous. Use double quotes to
force a string.

If there may be more results, the last line on stderr shows how to continue.`,
		Example: fmt.Sprintf("  %s find Lot open --from 2030-01-01T00:00:00Z --limit 10", a.Name),
		Args:    shell.Exactly(2),
	}
	f.Add(c)
	f.AddPlace(c)
	c.Flags().StringVar(&from, "from", "",
		"lower `bound`, inclusive: an integer, an RFC 3339 time or a string")
	c.Flags().StringVar(&to, "to", "", "upper `bound`, inclusive")
	c.Flags().BoolVar(&q.Reverse, "reverse", false, "list in descending order")
	c.Flags().IntVar(&q.Limit, "limit", index.DefaultLimit,
		fmt.Sprintf("how many to list, at most %d", index.MaxLimit))
	c.Flags().StringVar(&q.After, "cursor", "",
		"continue from this `cursor`, which an earlier list returned")
	c.Flags().BoolVar(&asJSON, "json", false, "print JSON")
	c.RunE = func(c *cobra.Command, args []string) error {
		q.Class, q.Index = args[0], args[1]
		var err error
		if q.From, err = parseBound(from); err != nil {
			return shell.Usagef(c, "--from %s: %v", from, err)
		}
		if q.To, err = parseBound(to); err != nil {
			return shell.Usagef(c, "--to %s: %v", to, err)
		}
		if q.Limit < 1 || q.Limit > index.MaxLimit {
			return shell.Usagef(c, "--limit %d: want 1 to %d", q.Limit, index.MaxLimit)
		}
		if _, err := index.NewRequest(q); err != nil {
			return shell.Usagef(c, "%s", queryFlags.Replace(err.Message))
		}
		ctx, cl, done, err := f.Dial(c, client.Options{})
		if err != nil {
			return err
		}
		defer done()
		found, err := cl.Find(ctx, q)
		if e, ok := errors.AsType[*actor.Error](err); ok {
			plain := *e
			plain.Message = queryFlags.Replace(e.Message)
			return &plain
		} else if err != nil {
			return err
		}
		return writeFound(a, &q, found, asJSON)
	}
	return c
}

// queryFlags names the fields of a query as the command line does.
var queryFlags = strings.NewReplacer("Query.Class", "CLASS", "Query.Index", "INDEX",
	"Query.From", "--from", "Query.To", "--to", "Query.After", "--cursor")

// dateLike matches the beginning of a date or a time of day, as people type them.
var dateLike = regexp.MustCompile(`^(\d{4}-\d\d?$|\d{1,4}[-./]\d\d?[-./]\d|\d\d?:\d\d)`)

// parseBound reads --from or --to. The empty text is no bound. A date must not become a string:
// strings sort after all times, so the list would silently have everything or nothing.
func parseBound(text string) (any, error) {
	if text == "" {
		return nil, nil
	}
	bare := strings.TrimSpace(text)
	if n, err := strconv.ParseInt(bare, 10, 64); err == nil {
		return n, nil
	}
	strict := strings.ToUpper(strings.Replace(bare, " ", "T", 1))
	if t, err := time.Parse(time.RFC3339, strict); err == nil {
		return t, nil
	}
	if len(text) >= 2 && text[0] == '"' && text[len(text)-1] == '"' {
		return text[1 : len(text)-1], nil
	}
	if dateLike.MatchString(bare) {
		return nil, fmt.Errorf("want a whole time with its zone, such as 2030-01-31T23:59:59Z or "+
			"2030-01-31T00:00:00+01:00; if the index is sorted by strings, use double quotes: "+
			"'\"%s\"'",
			text)
	}
	return text, nil
}

// boundText writes what an entry is sorted by as a bound.
func boundText(by any) string {
	switch by := by.(type) {
	case time.Time:
		return by.Format(time.RFC3339Nano)
	case string:
		return `"` + by + `"`
	}
	return fmt.Sprint(by)
}

func writeFound(a *shell.App, q *actor.Query, found []actor.Found, asJSON bool) error {
	type entry struct {
		Object string      `json:"object"`
		Key    string      `json:"key"`
		Value  value.Value `json:"value"`
		By     value.Value `json:"by"`
		bound  string
	}
	out := struct {
		Found  []entry `json:"found"`
		Cursor string  `json:"cursor,omitempty"` // of the next page
	}{Found: []entry{}}
	request := index.Request{Class: q.Class, Index: q.Index}
	for _, f := range found {
		by := request.By(f.Cursor)
		encoded, err := actor.Marshal(by)
		if err != nil {
			return err
		}
		out.Found = append(out.Found, entry{q.Class + "/" + f.Key, f.Key,
			hosting.SharedBytes(f.Value), encoded, boundText(by)})
	}
	if len(found) == q.Limit {
		out.Cursor = found[q.Limit-1].Cursor
	}
	if asJSON {
		return shell.WriteJSON(a.Out, out)
	}
	var lines strings.Builder
	for _, e := range out.Found {
		value, err := e.Value.MarshalJSON()
		if err != nil {
			return err
		}
		fmt.Fprintf(&lines, "%s\t%s\t%s\n", cli.OnLine(e.Object), cli.OnLine(string(value)),
			cli.OnLine(e.bound))
	}
	if _, err := io.WriteString(a.Out, lines.String()); err != nil {
		return err
	}
	if out.Cursor != "" {
		fmt.Fprintf(a.Err, "there may be more: --cursor %s\n", out.Cursor)
	}
	return nil
}
