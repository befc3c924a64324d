package movecmd

import (
	"context"
	"fmt"
	"iter"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/ringfence/ringfence/cmd/internal/movecmd/movedir"
	"github.com/ringfence/ringfence/cmd/internal/movecmd/oldhome"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/cmd/internal/shell/cli"
)

// download is one run of `move download`, or the first half of `move check`.
type download struct {
	*report
	project       *project
	route         *oldhome.Route
	dir           *movedir.Dir
	concurrency   int
	onlyDigests   bool // the bodies of keys and files are not kept
	withoutFacets bool // objects that may have facets are copied too

	pass int
}

type record = movedir.Record[movedir.Item]

func (d *download) run(ctx context.Context, again bool) error {
	if err := d.beginPass(again); err != nil {
		return err
	}
	for _, text := range d.project.leftBehind() {
		d.say("Note: %s.", text)
	}

	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() error { return d.fetchClasses(ctx) })
	for _, s := range d.project.stores {
		fetch := map[movedir.Kind]func(context.Context, store) error{
			movedir.D1: d.fetchDatabase, movedir.KV: d.fetchNamespace, movedir.R2: d.fetchBucket,
		}[s.Kind]
		if fetch != nil {
			group.Go(func() error { return d.settle(ctx, s.Name, fetch(ctx, s)) })
		}
	}
	return group.Wait()
}

// beginPass begins a new pass, or continues the last. With again it always begins one, even if the
// last was interrupted. The traffic may have run since, so what that pass has confirmed may be old.
func (d *download) beginPass(again bool) error {
	head, err := readHead(d.dir, d.project)
	if err != nil {
		return err
	}
	if again || head.Pass == 0 {
		head.Pass++
	}
	d.pass = head.Pass

	head.Format = movedir.Format
	head.Worker = d.project.outline.Worker
	head.Stores = nil
	for _, s := range d.project.stores {
		head.Stores = append(head.Stores, s.Store)
	}
	return d.dir.Heads().Set("", head)
}

func readHead(dir *movedir.Dir, p *project) (*movedir.Head, error) {
	head, err := dir.Heads().Get("")
	switch {
	case err != nil:
		return nil, err
	case head.Format > movedir.Format:
		return nil, fmt.Errorf("a later version has written %s; use that one", cli.Shown(dir.Path))
	case head.Worker != "" && head.Worker != p.outline.Worker:
		return nil, fmt.Errorf("%s has the data of the Worker %s, and not of %s; check --env, or "+
			"use another directory", cli.Shown(dir.Path), head.Worker, p.outline.Worker)
	}
	return head, nil
}

// listItems records the items of a store once in each pass, and forgets those that are gone. list
// returns a page of keys, each with a function that updates its item, and the next cursor.
func (d *download) listItems(s store,
	list func(cursor string) (map[string]func(*movedir.Item), string, error)) error {
	items := d.dir.Items(s.Store)
	if listing, err := d.dir.Listings(s.Store).Get(""); err != nil || listing.Pass == d.pass {
		return err
	}

	for cursor := ""; ; {
		page, next, err := list(cursor)
		if err == nil {
			err = d.updateItems(s, page)
		}
		if err != nil {
			return err
		}
		if next == "" {
			break
		}
		cursor = next
	}

	for r, err := range items.All() {
		if err == nil && r.Value.Listed != d.pass {
			err = d.forgetItem(s, r)
		}
		if err != nil {
			return err
		}
	}
	return d.dir.Listings(s.Store).Set("", &movedir.Listing{Pass: d.pass})
}

// updateItems records that the items with some keys exist.
func (d *download) updateItems(s store, updates map[string]func(*movedir.Item)) error {
	items := d.dir.Items(s.Store)
	var records []record
	for key, update := range updates {
		item, err := items.Get(key)
		if err != nil {
			return err
		}
		item.Listed = d.pass
		update(item)
		records = append(records, record{Key: key, Value: item})
	}
	return items.Put(records...)
}

func (d *download) forgetItem(s store, r record) error {
	if err := d.dir.Items(s.Store).Set(r.Key, nil); err != nil {
		return err
	}
	d.dir.Remove(r.Value.Body)
	if r.Value.Body.Digest != "" {
		d.count(s.Kind, deleted)
	}
	return nil
}

// each runs visit for all values, some at a time. Its first error ends the others.
func each[T any](ctx context.Context, concurrency int, values iter.Seq2[T, error],
	visit func(context.Context, T) error) error {
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(concurrency)
	for v, err := range values {
		if err == nil {
			err = context.Cause(ctx)
		}
		if err != nil {
			group.Go(func() error { return err })
			break
		}
		group.Go(func() error { return visit(ctx, v) })
	}
	return group.Wait()
}

// inBatches groups values. A batch is full once their weights reach 1.
func inBatches[T any](values iter.Seq2[T, error], weigh func(T) float64) iter.Seq2[[]T, error] {
	return func(yield func([]T, error) bool) {
		var batch []T
		weight := 0.0
		for v, err := range values {
			if err != nil {
				yield(nil, err)
				return
			}
			batch = append(batch, v)
			if weight += weigh(v); weight < 1 {
				continue
			}
			if !yield(slices.Clip(batch), nil) {
				return
			}
			batch, weight = nil, 0
		}
		if len(batch) > 0 {
			yield(batch, nil)
		}
	}
}

func (d *download) printResult(asJSON bool) error {
	text := fmt.Sprintf("%s has %s. Fetched: %d (%s); unchanged: %d; deleted: %d.\n",
		cli.Shown(d.dir.Path), d.describeKinds(), d.counts[copied], shell.Size(d.bytes),
		d.counts[unchanged], d.counts[deleted])
	if n := d.counts[earlier]; n > 0 {
		text += fmt.Sprintf("An earlier run has fetched %s. Pass --again to look for changes.\n",
			shell.Plural(n, "item"))
	}
	return d.printTotals(asJSON, text, map[string]any{"fetched": d.counts[copied], "bytes": d.bytes,
		"unchanged": d.counts[unchanged], "deleted": d.counts[deleted], "earlier": d.counts[earlier]},
		"failed; fix the errors above, and run the command without --again to fetch the rest")
}
