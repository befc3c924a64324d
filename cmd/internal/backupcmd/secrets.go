package backupcmd

import (
	"context"
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"

	"github.com/ringfence/ringfence/cmd/internal/cli"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/node/deploy"
	"github.com/ringfence/ringfence/node/ops"
)

// omittedSecrets has the names of the secrets that an export has no values for, by Worker.
type omittedSecrets map[string][]string

// note returns a line without the values of secrets, and remembers their names.
func (o omittedSecrets) note(l ops.Line) ([]byte, error) {
	if l.Object != deploy.TableID.String() {
		return l.JSON, nil
	}
	line, names, err := deploy.OmitSecrets(l.JSON)
	maps.Copy(o, names)
	return line, err
}

// noteLines passes the lines of an import on, and remembers the secrets that they lack.
func (o omittedSecrets) noteLines(lines iter.Seq2[ops.Line, error]) iter.Seq2[ops.Line, error] {
	return func(yield func(ops.Line, error) bool) {
		for l, err := range lines {
			if err == nil && l.Object == deploy.TableID.String() {
				names, _ := deploy.ListOmitted(l.JSON) // the node reports a bad line
				maps.Copy(o, names)
			}
			if !yield(l, err) {
				return
			}
		}
	}
}

// dropPresent forgets the secrets that the cluster has. If it cannot tell, all stay.
func (o omittedSecrets) dropPresent(ctx context.Context, cl *shell.Asker) {
	if len(o) == 0 {
		return
	}
	table, _, err := deploy.List(ctx, cl.Conn)
	if err != nil {
		return
	}

	for name := range o {
		if w := table.Workers[name]; w != nil {
			o[name] = slices.DeleteFunc(o[name], func(secret string) bool {
				_, has := w.Secrets[secret]
				return has
			})
		}
		if len(o[name]) == 0 {
			delete(o, name)
		}
	}
}

// advise tells the user of a program how to set the secrets.
func (o omittedSecrets) advise(program string) string {
	if len(o) == 0 {
		return ""
	}

	var b strings.Builder
	b.WriteString("the export lacks the values of these secrets, so reading them throws until " +
		"you set them:\n")
	for _, worker := range slices.Sorted(maps.Keys(o)) {
		for _, name := range o[worker] {
			fmt.Fprintf(&b, "  %s secret put %s --name %s\n", program, cli.OnLine(name),
				cli.OnLine(worker))
		}
	}
	return b.String()
}
