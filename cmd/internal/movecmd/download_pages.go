package movecmd

import (
	"bytes"
	"context"
	"errors"

	"github.com/ringfence/ringfence/cmd/internal/movecmd/movedir"
	"github.com/ringfence/ringfence/cmd/internal/movecmd/oldhome"
)

const maxSchemaChanges = 3

var errNewSchema = errors.New("its schema keeps changing; stop the traffic, and try again")

var errFacets = errors.New("it may have facets, whose data cannot be read from outside; let your " +
	"code copy that data, and pass --without-facets to move the object's own")

func (d *download) fetchDatabase(ctx context.Context, s store) error {
	item, err := d.dir.Items(s.Store).Get("")
	if err != nil {
		return err
	}
	if err := d.fetchPages(ctx, s, record{Value: item}); err != nil {
		return err
	}
	return d.dir.Listings(s.Store).Set("", &movedir.Listing{Pass: d.pass})
}

// fetchPages brings an object or a database up to date.
func (d *download) fetchPages(ctx context.Context, s store, r record) error {
	for changes := 0; ; changes++ {
		result, err := d.followPages(ctx, s, r)
		if errors.Is(err, errNewSchema) && changes < maxSchemaChanges {
			if err := d.forgetPages(s, r); err != nil {
				return err
			}
			continue
		}
		if err != nil {
			return err
		}

		d.count(s.Kind, result)
		if result == earlier && r.Value.Pass == d.pass {
			return nil
		}
		r.Value.Pass = d.pass
		return d.dir.Items(s.Store).Set(r.Key, r.Value)
	}
}

// followPages asks for each page that this pass has not confirmed. A page that has grown is split,
// and no bound ever moves. Otherwise one new row would change all pages after it.
func (d *download) followPages(ctx context.Context, s store, r record) (outcome, error) {
	pages, item, result := d.dir.Pages(s.Store, r.Key), r.Value, earlier
	q := oldhome.PageRequest{Store: s.old, ID: r.Key, Name: item.Name}
	for {
		page, err := pages.Get(q.After)
		if err != nil {
			return result, err
		}

		q.Known = ""
		if d.dir.Has(page.Body) {
			q.Known = page.Body.Digest
		}
		if page.Pass != 0 {
			q.Until = page.Next
		}
		if page.Pass != d.pass || q.Known == "" {
			q.Schema = item.Schema
			if err := d.fetchPage(ctx, s, r, q, page); err != nil {
				return result, err
			}
			if page.Body.Digest != q.Known {
				result = copied
			} else if result != copied {
				result = unchanged
			}
		}

		if page.Next == "" {
			return result, nil
		}
		if q.After = page.Next; q.After == q.Until {
			q.Until = ""
		}
	}
}

// fetchPage updates page, and stores it.
func (d *download) fetchPage(ctx context.Context, s store, r record, q oldhome.PageRequest,
	page *movedir.Page) error {
	got, err := d.route.ReadPage(ctx, q)
	if err != nil {
		return err
	}
	if got.Digest == "" {
		return errNewSchema
	}

	// The item comes first: a page needs the schema that its cursors belong to, and is not asked for
	// again to learn the name.
	if item := r.Value; noteHead(item, &got) || item.Schema == "" {
		item.Schema = got.Schema
		if err := d.dir.Items(s.Store).Set(r.Key, item); err != nil {
			return err
		}
	}
	if got.MayHaveFacets && !d.withoutFacets {
		return errFacets
	}

	pages := d.dir.Pages(s.Store, r.Key)
	if got.Digest != q.Known {
		d.dir.Remove(page.Body)
		if page.Body, err = pages.Save(q.After, bytes.NewReader(got.Body)); err != nil {
			return err
		}
		d.addBytes(page.Body.Size)
	}
	page.Pass, page.Next = d.pass, got.Next
	return pages.Set(q.After, page)
}

// noteHead records what an object says about itself, and reports whether that is news.
func noteHead(item *movedir.Item, head *oldhome.Page) bool {
	isNews := item.Alarm != head.Alarm
	item.Alarm = head.Alarm
	if item.Name == nil && (head.Name != nil || head.Scoped != nil) {
		item.Name = head.Name
		item.Scoped = head.Scoped
		return true
	}
	return isNews
}

// confirmObjects asks in one request whether small objects have changed, and returns those that
// still need fetchObject. Visitors wait for the last pass, in which most objects are unchanged.
func (d *download) confirmObjects(ctx context.Context, s store, all []record) ([]record, error) {
	var rest, asked, confirmed []record
	var requests []oldhome.PageRequest
	var pages []*movedir.Page
	for _, r := range all {
		page, err := d.dir.Pages(s.Store, r.Key).Get("")
		if err != nil {
			return nil, err
		}
		if page.Pass == d.pass || page.Next != "" || page.Body.File != "" || !d.dir.Has(page.Body) {
			rest = append(rest, r)
			continue
		}
		asked = append(asked, r)
		pages = append(pages, page)
		requests = append(requests,
			oldhome.PageRequest{Store: s.old, ID: r.Key, Name: r.Value.Name, Known: page.Body.Digest})
	}

	heads, err := d.route.ReadHeads(ctx, requests)
	if err != nil {
		return nil, err
	}
	for i, r := range asked {
		head := heads[i]
		if head == nil || head.Digest != pages[i].Body.Digest || head.Next != "" ||
			head.MayHaveFacets && !d.withoutFacets {
			rest = append(rest, r)
			continue
		}

		pages[i].Pass = d.pass
		if err := d.dir.Pages(s.Store, r.Key).Set("", pages[i]); err != nil {
			return nil, err
		}
		noteHead(r.Value, head)
		r.Value.Pass = d.pass
		confirmed = append(confirmed, r)
		d.count(s.Kind, unchanged)
	}
	return rest, d.dir.Items(s.Store).Put(confirmed...)
}

func (d *download) forgetPages(s store, r record) error {
	r.Value.Pass = 0
	if err := d.dir.Items(s.Store).Set(r.Key, r.Value); err != nil {
		return err
	}

	pages := d.dir.Pages(s.Store, r.Key)
	for page, err := range pages.All() {
		if err == nil {
			err = pages.Set(page.Key, nil)
		}
		if err != nil {
			return err
		}
		d.dir.Remove(page.Value.Body)
	}
	r.Value.Schema = ""
	return d.dir.Items(s.Store).Set(r.Key, r.Value)
}
