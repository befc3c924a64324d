package backupcmd

import (
	"context"
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"

	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/node/deploy"
	"github.com/ringfence/ringfence/node/deploy/plan"
	"github.com/ringfence/ringfence/node/ops"
)

// secretCheck finds the secrets that imported work would lack, and sets those that the file has.
// The keys of object IDs are such secrets too, but no import replaces them.
type secretCheck struct {
	workers map[string]*plan.Worker // of the file
	classes map[string]bool         // of the file
	names   plan.Names              // of the file

	filled  int
	missing omittedSecrets
	badIDs  string // see doubtIDs
}

func newSecretCheck() *secretCheck {
	return &secretCheck{workers: map[string]*plan.Worker{}, classes: map[string]bool{},
		missing: omittedSecrets{}}
}

// noteLines passes the lines of an import on, and remembers their classes and Workers.
func (s *secretCheck) noteLines(lines iter.Seq2[ops.Line, error]) iter.Seq2[ops.Line, error] {
	return func(yield func(ops.Line, error) bool) {
		table := deploy.TableID.String()
		for l, err := range lines {
			class, _, _ := strings.Cut(l.Object, "/")
			if err == nil {
				s.classes[class] = true
			}
			if err == nil && l.Object == table {
				workers, _ := deploy.ReadWorkers(l.JSON) // the node reports a bad line
				maps.Copy(s.workers, workers)
				_ = deploy.ReadNames(l.JSON, &s.names) // likewise
			}
			if !yield(l, err) {
				return
			}
		}
	}
}

// settle runs once all objects are stored. If the cluster cannot tell what it lacks, the file does.
func (s *secretCheck) settle(ctx context.Context, cl *shell.Asker, p *shell.Progress) {
	s.badIDs = s.doubtIDs(ctx, cl)

	listing, cancel := context.WithTimeout(ctx, sourceTime)
	defer cancel()
	table, _, err := deploy.List(listing, cl.Conn)
	if err != nil || table == nil {
		s.missing = findMissing(&plan.Table{Workers: s.workers}, "")
		return
	}

	for _, name := range slices.Sorted(maps.Keys(table.Workers)) {
		if err := s.fill(ctx, cl, table.Workers[name]); err != nil {
			p.Say("warning: %s", shell.OneLine(err.Error()))
		}
	}
	for class := range s.classes {
		maps.Copy(s.missing, findMissing(table, class))
	}
}

// fill sets the secrets that w lacks and the file has, and takes them out of w.Omitted.
func (s *secretCheck) fill(ctx context.Context, cl *shell.Asker, w *plan.Worker) error {
	exported := s.workers[w.Name]
	if exported == nil {
		return nil
	}
	values := map[string]*string{}
	for _, name := range w.Omitted {
		if value, ok := exported.Secrets[name]; ok {
			values[name] = &value
		}
	}
	if len(values) == 0 {
		return nil
	}

	o := deploy.Options{By: "import", After: w.FindNumber()} // a secret set meanwhile must stay
	if _, err := deploy.ChangeSecrets(ctx, cl.Conn, w.Name, values, o); err != nil {
		return err
	}
	s.filled += len(values)
	w.Omitted = slices.DeleteFunc(w.Omitted, func(name string) bool { return values[name] != nil })
	return nil
}

// describe tells the user of a program what has become of the secrets, and how to go on.
func (s *secretCheck) describe(program string, n *ops.Imported) string {
	var b strings.Builder
	if s.filled > 0 {
		fmt.Fprintf(&b, "Set %s from the file. Work that an earlier import has held may still "+
			"wait for \"%s resume\".\n", shell.Plural(s.filled, "missing secret"), program)
	}
	if len(s.missing) > 0 {
		b.WriteString("These secrets have no value, so reading them throws. Import an export " +
			"made with --secrets,\nusing --skip-existing, or set them:\n" +
			s.missing.listCommands(program))
	}
	if s.badIDs != "" {
		b.WriteString(s.badIDs + ".\n")
	}
	if n.KeptHeld > 0 && s.badIDs != "" {
		fmt.Fprintf(&b, "The work of %s is held, because it could use those IDs. To run it anyway, "+
			"run \"%s resume\".\n", shell.Plural(n.KeptHeld, "object"), program)
	} else if n.KeptHeld > 0 {
		fmt.Fprintf(&b, "The work of %s is held, because it could fail without them. Once they "+
			"are set, run \"%s resume\".\n", shell.Plural(n.KeptHeld, "object"), program)
	}
	return b.String()
}
