package movecmd

import (
	"bytes"
	"cmp"
	"context"
	"encoding/csv"
	"errors"
	"fmt"
	"os"
	"slices"

	"github.com/ringfence/ringfence/actor/workers/js/foreign"
	"github.com/ringfence/ringfence/cmd/internal/movecmd/movedata"
	"github.com/ringfence/ringfence/cmd/internal/movecmd/movedir"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/cmd/internal/shell/cli"
)

const pairsFile = "id-pairs.csv"

var errOldID = errors.New("its key or name has the old ID of a named object, which will look " +
	"for it under its new ID")

// idPair is a named object. Its new ID is empty while its class has no secret.
type idPair struct{ class, name, oldID, newID string }

// oldIDReport says where the data has the old IDs of named objects. Those get new IDs, so data
// that is looked up by an ID arrives intact, and is yet out of reach.
type oldIDReport struct {
	isAccepted bool
	path       string   // of pairsFile
	pairs      []idPair // guarded by report.mu

	keys    int // and names
	example string
	rows    int // and values
}

// notePair notes an object whose ID changes.
func (p *placer) notePair(o *object, name *string) {
	pair := idPair{class: o.store.Name, name: *cmp.Or(name, &o.to.Key), oldID: o.Key}
	if secret := p.secrets[o.to.Class]; len(secret) > 0 {
		pair.newID = foreign.ID(o.to.Key, secret)
	}
	if o.to.Key == "#"+o.Key || pair.newID == pair.oldID {
		return
	}

	p.mu.Lock()
	defer p.mu.Unlock()
	p.oldIDs.pairs = append(p.oldIDs.pairs, pair)
}

// searchOldIDs searches the download, once all objects are located.
func (u *upload) searchOldIDs(ctx context.Context) error {
	r := &u.oldIDs
	if len(r.pairs) == 0 {
		return nil
	}
	slices.SortFunc(r.pairs, func(a, b idPair) int {
		return cmp.Or(cmp.Compare(a.class, b.class), cmp.Compare(a.name, b.name))
	})
	ids := movedata.IDSet{}
	for _, pair := range r.pairs {
		ids.Add(pair.oldID)
	}

	for _, pair := range r.pairs {
		if ids.OccursIn(pair.name) {
			u.noteOldID(pair.class + "/" + pair.name)
		}
	}
	for _, s := range u.project.stores {
		for item, err := range u.dir.Items(s.Store).All() {
			if err == nil && item.Value.Pass == u.pass {
				err = u.searchItem(s, item, ids)
			}
			if err := cmp.Or(err, context.Cause(ctx)); err != nil {
				return err
			}
		}
	}

	if r.path == "" && r.keys+r.rows == 0 { // leave no needless file in the working directory
		return nil
	}
	r.path = cmp.Or(r.path, pairsFile)
	if err := r.writePairs(); err != nil {
		u.say("Warning: cannot write the old and new IDs: %v.", err)
	}
	return nil
}

func (u *upload) searchItem(s store, item record, ids movedata.IDSet) error {
	label := s.label(item.Key, item.Value)
	if s.Kind == movedir.KV || s.Kind == movedir.R2 {
		if ids.OccursIn(item.Key) {
			u.noteOldID(label)
		}
		return nil
	}

	d := movedata.Download{Dir: u.dir, Store: s.Store, Key: item.Key, Item: item.Value}
	keys, rows, err := d.SearchIDs(ids)
	if errors.Is(err, movedir.ErrLocal) { // with any other error, the item has failed already
		return err
	}
	for _, key := range keys {
		u.noteOldID(label + ", key " + key)
	}
	u.oldIDs.rows += rows
	return nil
}

func (u *upload) noteOldID(label string) {
	u.oldIDs.keys++
	u.oldIDs.example = cmp.Or(u.oldIDs.example, label)
	if u.refusesOldIDs() {
		u.fail(label, errOldID)
	}
}

func (u *upload) refusesOldIDs() bool {
	return u.onlyChecks && !u.oldIDs.isAccepted && u.oldIDs.keys > 0
}

func (r *oldIDReport) writePairs() error {
	lines := [][]string{{"class", "name", "old_id", "new_id"}}
	for _, p := range r.pairs {
		lines = append(lines, []string{p.class, p.name, p.oldID, p.newID})
	}

	var text bytes.Buffer
	if err := csv.NewWriter(&text).WriteAll(lines); err != nil {
		return err
	}
	return os.WriteFile(r.path, text.Bytes(), 0o600)
}

func (r *oldIDReport) describe() (text string) {
	if r.keys > 0 {
		text += fmt.Sprintf("Warning: named objects get new IDs, and their old ones are in the key "+
			"or name of %s, such as %s.\n", shell.Plural(r.keys, "item"), cli.OnLine(r.example))
	}
	if r.rows > 0 {
		text += fmt.Sprintf("Warning: old IDs of named objects are in %s or %s. idFromString "+
			"accepts them, but they no longer equal ctx.id.\n", shell.Plural(r.rows, "row"),
			choose(r.rows == 1, "value", "values"))
	}
	if text == "" {
		return ""
	}

	text += cli.OnLine(r.path) + " has the old and new IDs.\n"
	if slices.ContainsFunc(r.pairs, func(p idPair) bool { return p.newID == "" }) {
		text += "It lacks the new ones of classes that are neither reserved nor deployed.\n"
	}
	return text
}
