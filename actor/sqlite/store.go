package sqlite

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/actor/internal/seam"
	"github.com/ringfence/ringfence/actor/sqlite/pagefile"
)

// store is the pagefile.Store of an object's statements.
type store struct {
	host seam.SQL
	// template stands in for the database while none is stored. The first write stores it too.
	template template
}

// Page implements pagefile.Store.
func (s *store) Page(ctx context.Context, key string) ([]byte, bool, error) {
	if s.template == nil {
		return s.host.Page(ctx, key)
	}
	if key == pagefile.HeadKey { // which also shows whether the object has moved
		if raw, ok, err := s.host.Page(ctx, key); ok || err != nil {
			return raw, ok, err
		}
	}
	raw, ok := s.template[key]
	return raw, ok, nil
}

// WritePages implements pagefile.Store.
func (s *store) WritePages(ctx context.Context, entries []actor.Entry) error {
	return s.write(ctx, entries, false)
}

// write adds entries to the event's writes. The last is the head. If unsplit is set, it fails where
// the host would sync the earlier ones.
func (s *store) write(ctx context.Context, entries []actor.Entry, unsplit bool) error {
	if s.template != nil {
		err := s.host.WritePages(ctx, s.template.with(entries))
		if err == nil {
			s.template = nil
		}
		return err
	}
	var err error
	if unsplit {
		err = s.host.TryPages(ctx, entries)
	} else {
		err = s.host.WritePages(ctx, entries)
	}
	if err == nil || !errors.Is(err, actor.ErrStorageFull) {
		return err
	}
	// A DELETE rewrites pages, and their differences take more bytes than before. A full object
	// could never make room if that was refused.
	head, _, errHead := s.host.Page(ctx, pagefile.HeadKey)
	if errHead != nil {
		return errHead
	}
	if pagefile.SizeOf(hosting.SharedBytes(entries[len(entries)-1].Value)) > pagefile.SizeOf(head) {
		return err
	}
	return s.host.WritePagesOver(ctx, entries, false)
}

// unlimited is the pagefile.Store of a fold. The class's storage limit does not refuse its writes,
// because the object could then serve no call, not even one that deletes.
type unlimited struct{ seam.SQL }

// WritePages implements pagefile.Store.
func (u unlimited) WritePages(ctx context.Context, entries []actor.Entry) error {
	return u.WritePagesOver(ctx, entries, true)
}

// template is a database that has had its steps and has no rows, by the keys of its pages. All
// objects with these steps share it, so it never changes.
type template map[string][]byte

// with returns the writes that store the template with changes.
func (t template) with(changes []actor.Entry) []actor.Entry {
	all := slices.Clone(changes)
	for _, key := range slices.Sorted(maps.Keys(t)) {
		if !slices.ContainsFunc(changes, func(e actor.Entry) bool { return e.Key == key }) {
			all = append(all, actor.Entry{Key: key, Value: hosting.NewValue(t[key])})
		}
	}
	return all
}

// templates has the templates of the process. Steps are mostly constants, so there are few.
var templates struct {
	mu    sync.Mutex
	known map[templateKey]template
}

// templateKey is the hash of the steps.
type templateKey [sha256.Size]byte

// templatesMost bounds the templates. Each has at most pagefile.StagedPages keys.
const templatesMost = 64

func keyOfTemplate(steps []string) templateKey {
	sum := sha256.New()
	for _, step := range steps {
		fmt.Fprintf(sum, "%d %s", len(step), step)
	}
	return templateKey(sum.Sum(nil))
}

func knownTemplate(k templateKey) template {
	templates.mu.Lock()
	defer templates.mu.Unlock()
	return templates.known[k]
}

func keepTemplate(k templateKey, t template) {
	templates.mu.Lock()
	defer templates.mu.Unlock()
	if templates.known == nil || len(templates.known) == templatesMost {
		templates.known = map[templateKey]template{}
	}
	templates.known[k] = t
}
