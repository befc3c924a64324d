package movecmd

import (
	"cmp"
	"context"
	"os"
	"time"

	"github.com/ringfence/ringfence/cmd/internal/movecmd/movedata"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/ring/util/sleep"
)

// timeToStop lets a person act on a warning. A question would block scripts.
const timeToStop = 15 * time.Second

// warnOfWaking says what the application may notice, before any object is woken. Only an object
// that is awake can tell whether it has stored its name.
func (f *finder) warnOfWaking(ctx context.Context) error {
	nameless := 0
	isFirst := true
	for _, s := range f.classes {
		for r, err := range f.dir.Items(s.Store).All() {
			if err != nil {
				return err
			}
			if r.Value.Name == nil && !staysAsleep(r.Value) {
				nameless++
			}
			isFirst = isFirst && r.Value.Schema == ""
		}
	}

	if isFirst {
		f.say("Note: each object that is asleep runs its constructor, as it does for a visitor.")
	}
	if nameless == 0 {
		return nil
	}

	risk := "One that has not been used since keepName was deployed then has no ctx.id.name, even " +
		"for visitors, until it leaves memory. Nor has a constructor without SQLite. If your code " +
		"uses the name, stop now, and list the names in " + namesFile
	f.say("Warning: about to wake %s by ID. %s.", shell.Plural(nameless, "object"), risk)

	if !isFirst || !shell.IsTerminal(os.Stderr) {
		return nil
	}
	f.say("Continuing in %v; press Ctrl-C to stop.", timeToStop)
	return sleep.For(ctx, timeToStop)
}

// assignScopedNames names the objects in jurisdictions. The cluster has one object for a name, so
// an object whose namesake has data stays unnamed. Otherwise one would overwrite the other.
func (d *download) assignScopedNames(s store) error {
	items := d.dir.Items(s.Store)
	var keys []string
	for r, err := range items.All() {
		if err != nil {
			return err
		}
		if r.Value.Scoped != nil {
			keys = append(keys, r.Key)
		}
	}

	for _, key := range keys {
		if err := d.assignScopedName(s, key); err != nil {
			return err
		}
	}
	return nil
}

func (d *download) assignScopedName(s store, key string) error {
	items := d.dir.Items(s.Store)
	item, err := items.Get(key)
	if err != nil || item.Scoped == nil { // it was the empty namesake of another
		return err
	}

	item.Name = &item.Scoped.Name
	for _, id := range item.Scoped.Namesakes {
		other, err := items.Get(id)
		if err != nil {
			return err
		}

		data := movedata.Download{Dir: d.dir, Store: s.Store, Key: id, Item: other}
		switch {
		case other.Listed == 0:
		case other.Pass != d.pass || data.MayHaveData():
			item.Name = nil
		default: // usually namesFile has made it up
			err = cmp.Or(d.forgetPages(s, record{Key: id, Value: other}), items.Set(id, nil))
		}
		if err != nil {
			return err
		}
	}
	return items.Set(key, item)
}
