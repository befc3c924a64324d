package movecmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/ringfence/ringfence/cmd/internal/movecmd/movedir"
	"github.com/ringfence/ringfence/cmd/internal/movecmd/oldhome"
	"github.com/ringfence/ringfence/cmd/internal/shell"
)

// idsPerRequest keeps the hashing of names within the CPU time of a request.
const idsPerRequest = 200

var errNoSource = errors.New("cannot tell which objects exist; set CLOUDFLARE_API_TOKEN, or " +
	"write " + namesFile + " or " + idsFile)

// finder finds the objects of all classes. Objects stay known once they are found: one that is
// missing from a later list may only be missing from that list.
type finder struct {
	*download
	classes []store
	// failed has the classes whose objects may not all be known.
	failed map[string]bool
	// hasSource has those for which the user has provided a list, even an empty one.
	hasSource map[string]bool
}

func newFinder(d *download) *finder {
	f := &finder{download: d, failed: map[string]bool{}, hasSource: map[string]bool{}}
	for _, s := range d.project.stores {
		if s.Kind == movedir.Class {
			f.classes = append(f.classes, s)
		}
	}
	return f
}

func (d *download) fetchClasses(ctx context.Context) error {
	f := newFinder(d)
	if len(f.classes) == 0 {
		return nil
	}
	if d.route.OverlooksFacets() && !d.withoutFacets {
		d.say("Warning: the data of facets is not copied, and this dump.js cannot tell which " +
			"objects have any; if yours use facets, run `move init`, and deploy to the old home.")
	}
	if err := f.findObjects(ctx); err != nil {
		return err
	}
	if err := f.warnOfWaking(ctx); err != nil {
		return err
	}

	group, ctx := errgroup.WithContext(ctx)
	for _, s := range f.classes {
		group.Go(func() error { return d.fetchClass(ctx, s) })
	}
	if err := group.Wait(); err != nil {
		return err
	}
	return f.checkPause()
}

func (d *download) fetchClass(ctx context.Context, s store) error {
	fetchers, ctx := errgroup.WithContext(ctx)
	fetchers.SetLimit(d.concurrency)
	err := d.eachBatch(ctx, d.dir.Items(s.Store).All(),
		func(batchCtx context.Context, batch []record) error {
			rest, err := d.confirmObjects(batchCtx, s, batch)
			for _, r := range rest {
				fetchers.Go(func() error {
					err := d.fetchObject(ctx, s, r)
					return d.settle(ctx, s.label(r.Key, r.Value), err)
				})
			}
			return err
		})
	if err := cmp.Or(fetchers.Wait(), err); err != nil {
		return err
	}
	return d.assignScopedNames(s)
}

// eachBatch visits objects in batches for ReadHeads.
func (d *download) eachBatch(ctx context.Context, objects iter.Seq2[record, error],
	visit func(context.Context, []record) error) error {
	weigh := func(record) float64 { return 1.0 / oldhome.MaxHeads }
	return each(ctx, d.concurrency, inBatches(objects, weigh), visit)
}

// staysAsleep reports whether an object is known to be empty. Waking it would run its constructor,
// which often creates tables.
func staysAsleep(item *movedir.Item) bool {
	return item.IsBlank && item.Name == nil && item.Schema == ""
}

func (d *download) fetchObject(ctx context.Context, s store, r record) error {
	if item := r.Value; staysAsleep(item) {
		item.Pass = d.pass
		d.count(s.Kind, unchanged)
		return d.dir.Items(s.Store).Set(r.Key, item)
	}
	return d.fetchPages(ctx, s, r)
}

func (f *finder) findObjects(ctx context.Context) error {
	if token := shell.Setting("CLOUDFLARE_API_TOKEN"); token != "" {
		api := oldhome.NewAPI(cmp.Or(shell.Setting("CLOUDFLARE_API_BASE_URL"), oldhome.DefaultAPI),
			token, cmp.Or(f.project.outline.Account, shell.Setting("CLOUDFLARE_ACCOUNT_ID")))
		for _, s := range f.classes {
			f.hasSource[s.Name] = true
			if err := f.settleClass(ctx, s, f.addListed(ctx, api, s)); err != nil {
				return err
			}
		}
	} else {
		f.say("Note: CLOUDFLARE_API_TOKEN is not set, so objects that %s and %s lack are not found.",
			namesFile, idsFile)
		if _, found := readLines(namesFile); found && len(f.classes) > 1 {
			f.say("Note: each name of %[1]s wakes an object in every class, whose constructor may "+
				"create data. CLASS.%[1]s has names for one class.", namesFile)
		}
	}

	err := cmp.Or(f.addFile(ctx, idsFile, f.classes, f.addIDs),
		f.addFile(ctx, namesFile, f.classes, f.addNames))
	for _, s := range f.classes {
		err = cmp.Or(err, f.addFile(ctx, s.Name+"."+namesFile, []store{s}, f.addNames))
	}

	for _, s := range f.classes {
		listing := &movedir.Listing{Pass: f.pass}
		if !f.hasSource[s.Name] {
			err = cmp.Or(err, f.settleClass(ctx, s, errNoSource))
		}
		if f.failed[s.Name] || err != nil {
			listing.Pass = 0
		}
		err = cmp.Or(err, f.dir.Listings(s.Store).Set("", listing))
	}
	return err
}

func (f *finder) settleClass(ctx context.Context, s store, err error) error {
	if err == nil || f.failed[s.Name] && ctx.Err() == nil {
		return nil
	}
	f.failed[s.Name] = true
	return f.settle(ctx, s.Name, err)
}

func (f *finder) addListed(ctx context.Context, api *oldhome.API, s store) error {
	for page, err := range api.ListObjects(ctx, f.project.outline.Worker, s.Name) {
		if err != nil {
			return fmt.Errorf("cannot list its objects: %w", err)
		}
		updates := map[string]func(*movedir.Item){}
		for _, o := range page {
			updates[o.ID] = func(item *movedir.Item) {
				item.InAPI = true
				item.IsBlank = o.HasData != nil && !*o.HasData
			}
		}
		if err := f.updateItems(s, updates); err != nil {
			return err
		}
	}
	return nil
}

// addFile passes the lines of a file to add, if it exists.
func (f *finder) addFile(ctx context.Context, path string, classes []store,
	add func(context.Context, []store, []string) error) error {
	lines, found := readLines(path)
	if !found {
		return nil
	}
	for _, s := range classes {
		f.hasSource[s.Name] = true
	}

	for batch, err := range inBatches(lines, func(string) float64 { return 1.0 / idsPerRequest }) {
		if err != nil {
			for _, s := range classes {
				f.failed[s.Name] = true
			}
			return f.settle(ctx, path, err)
		}
		if err := add(ctx, classes, batch); err != nil {
			return err
		}
	}
	return nil
}

// addIDs gives each ID to the class that it belongs to.
func (f *finder) addIDs(ctx context.Context, classes []store, lines []string) error {
	ids := make([]string, len(lines))
	for i, line := range lines {
		ids[i] = cleanID(line)
	}

	placed, isSure := make([]bool, len(ids)), true
	for _, s := range classes {
		valid, err := f.route.CheckIDs(ctx, s.old, ids)
		isSure = isSure && err == nil
		updates := map[string]func(*movedir.Item){}
		for i, id := range valid {
			if id != "" {
				updates[id] = func(item *movedir.Item) { item.IsBlank = false }
				placed[i] = true
			}
		}
		if err := cmp.Or(f.settleClass(ctx, s, err), f.updateItems(s, updates)); err != nil {
			return err
		}
	}

	for i, line := range lines {
		if !placed[i] && isSure {
			f.fail(line, fmt.Errorf("it is not an ID of any class of the Worker; remove it from %s",
				idsFile))
		}
	}
	return nil
}

// addNames tries each name in each class, unless Cloudflare's list says which classes have it.
func (f *finder) addNames(ctx context.Context, classes []store, names []string) error {
	ids := make([][]string, len(classes))
	owners := make([][]string, len(names))
	for c, s := range classes {
		var err error
		ids[c], err = f.route.IDsOfNames(ctx, s.old, names)
		if err := f.settleClass(ctx, s, err); err != nil {
			return err
		}
		for i, id := range ids[c] {
			item, err := f.dir.Items(s.Store).Get(id)
			if err != nil {
				return err
			}
			if item.InAPI {
				owners[i] = append(owners[i], s.Name)
			}
		}
	}

	for c, s := range classes {
		updates := map[string]func(*movedir.Item){}
		for i, id := range ids[c] {
			if len(owners[i]) == 0 || slices.Contains(owners[i], s.Name) {
				updates[id] = func(item *movedir.Item) { item.Name, item.InNames = &names[i], true }
			}
		}
		if err := f.updateItems(s, updates); err != nil {
			return err
		}
	}
	return nil
}
