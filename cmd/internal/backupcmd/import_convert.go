package backupcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/sqlite/pagefile"
	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/cmd/internal/backupcmd/convert"
	"github.com/ringfence/ringfence/cmd/internal/backupcmd/exportfile"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/node/deploy"
	"github.com/ringfence/ringfence/node/ops"
)

// prepareImport checks the input, and converts a database or a dump.
func prepareImport(ctx context.Context, a *shell.App, cl *shell.Asker, in *importSource,
	p *shell.Progress,
	existing ops.Existing) (s exportfile.Summary, err error) {
	if in.databaseOf.IsZero() {
		// --replace must not delete an object for which the file has only a part.
		if s, err = in.check(ctx, p, existing == ops.Replace); err != nil || !s.Dump {
			return s, err
		}
	}
	x, err := convert.NewExport()
	if err != nil {
		return s, err
	}
	in.converted = x
	steps := a.ShowSteps("checking the file")
	if s.Dump {
		err = x.AddDump(ctx, exportfile.NewReader(in).Lines(),
			func(line int) { steps.SetText("converted %d lines", line) })
	} else if err = convertDatabase(ctx, cl, in, existing); err != nil {
		err = fmt.Errorf("cannot import %s into %v: %w", cmp.Or(in.path, "standard input"),
			in.databaseOf, err)
	}
	steps.Stop()
	var warnings []string
	if err == nil && len(x.OldIDs) > 0 {
		warnings, err = deploy.AcceptOldIDs(ctx, cl.Conn, x.OldIDs)
	}
	if err == nil && x.Unnamed > 0 {
		warnings = append(warnings, shell.Plural(x.Unnamed, "object")+" with data and no name; "+
			"only idFromString reaches such an object, and `move` can give it its name")
	}
	if err == nil && x.Empty > 0 {
		warnings = append(warnings, shell.Plural(x.Empty, "named object")+" with no data; "+
			"check the spelling of the names")
	}
	for _, text := range append(warnings, x.Warnings...) {
		p.Say("warning: %s", text)
	}
	s.Objects, s.Plain = x.Objects, false // the advice to use export --out would not apply
	return s, err
}

// convertDatabase adds the object's keys and alarm to its new database. An import replaces whole
// objects, and would otherwise delete them.
func convertDatabase(ctx context.Context, cl *shell.Asker, in *importSource,
	existing ops.Existing) error {
	id := in.databaseOf
	now, err := cl.Inspect(ctx, id.String())
	if err != nil {
		return err
	}
	if now.ScheduleCount+now.MessageCount+len(now.Indexes) > 0 || !now.Expiry.IsZero() {
		return errors.New("the object has schedules, messages, index entries or an expiry, " +
			"which would be lost; delete it first, or use another key")
	}
	if len(now.Facets) > 0 {
		return errors.New("the object has facets, which would be lost; delete it first, or use " +
			"another key")
	}
	o := in.converted.BeginObject(0, ops.Exported{Object: id.String(), Alarm: now.Alarm,
		StateVersion: now.StateVersion})
	defer o.Discard()
	// D1's keys only record writes to the database that is being replaced.
	o.OnlyCopy = existing == ops.Replace && id.Class != binding.ClassD1
	if err := o.CopyDatabase(ctx, untilDone(ctx, in), in.path); err != nil {
		return err
	}
	scripts, err := cl.ScriptClasses(ctx)
	if err != nil {
		return err
	}
	o.HasSteps = id.Class != binding.ClassD1 && !slices.Contains(scripts, id.Class)
	if now.Database > 0 && !now.Unfinished {
		old, err := cl.Pages(ctx, ops.PagesRequest{Object: id.String(), Bytes: pagefile.PageSize})
		if err != nil {
			return err
		}
		o.LongTimes = !pagefile.ShortTimes(old.Head)
	}
	if now.Keys > 0 || now.Partial {
		if err := copyKeys(ctx, cl, id, o); err != nil {
			return err
		}
	}
	return o.Finish(ctx)
}

func copyKeys(ctx context.Context, cl *shell.Asker, from actor.ID, to *convert.Object) error {
	for q := (ops.StorageRequest{Object: from.String()}); ; {
		page, err := cl.Storage(ctx, q)
		if err == nil {
			err = to.AddKeys(page.Storage...)
		}
		if err != nil || page.Next == nil {
			return err
		}
		q.From = *page.Next
	}
}

// readLines returns the lines that the nodes get.
func (s *importSource) readLines() iter.Seq2[ops.Line, error] {
	if s.converted != nil {
		return s.converted.Lines()
	}
	return func(yield func(ops.Line, error) bool) {
		for l, err := range exportfile.NewReader(s).Lines() {
			if err == nil && l.Dump {
				err = fmt.Errorf(`line %d has "id" or "sql", so the input must be read twice; `+
					"pass a file instead of a pipe", l.Number)
			}
			if !yield(l, err) {
				return
			}
		}
	}
}
