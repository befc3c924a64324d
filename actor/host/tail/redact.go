package tail

import (
	"slices"
	"strings"

	"github.com/ringfence/ringfence/actor/redact"
)

// maxError bounds the bytes of a record's error.
const maxError = 64 << 10

// keptRecord is a record with the version of the secrets that are hidden in it.
type keptRecord struct {
	*Record
	version uint64
	number  uint64 // equal for the recent record of an event and its sample in the history
}

// cleanRecord returns r without secrets. No filter may see r before that: a reader could find a
// secret letter by letter with --search. The error is cut afterwards, or a part of one would stay.
func (h *Hub) cleanRecord(r *Record) keptRecord { return hideSecrets(h.Secrets, r) }

func hideSecrets(secrets *redact.Secrets, r *Record) keptRecord {
	version := secrets.Version()
	r = redact.Value(secrets, r.Class, r)
	if r.Error != nil && len(*r.Error) > maxError {
		r.Error = new(strings.Clone((*r.Error)[:maxError]))
	}
	return keptRecord{Record: r, version: version}
}

// cleanKept hides the secrets that are newer than the kept records. A webhook often fails because
// its secret is not set yet, and a node may get calls before it has read the deployments.
func (h *Hub) cleanKept() {
	version := h.Secrets.Version()
	for i := 0; i < keptRecords && version != 0; i++ {
		h.mu.Lock()
		old := h.kept[i]
		h.mu.Unlock()
		if old.Record == nil || old.version >= version {
			continue
		}
		clean := keptRecord{redact.Value(h.Secrets, old.Class, old.Record), version, old.number}
		h.mu.Lock()
		if h.kept[i] == old {
			h.kept[i] = clean
		}
		h.mu.Unlock()
	}
	if version != 0 {
		h.cleanHistory(version)
	}
}

func (h *Hub) cleanHistory(version uint64) {
	clean := map[*Record]*Record{}
	h.mu.Lock()
	for _, g := range h.errors.groups {
		for _, s := range g.samples {
			if s.version < version {
				clean[s.Record] = nil
			}
		}
	}
	h.mu.Unlock()
	if len(clean) == 0 {
		return
	}
	for old := range clean {
		clean[old] = redact.Value(h.Secrets, old.Class, old)
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, g := range h.errors.groups {
		for i, s := range g.samples {
			if r := clean[s.Record]; r != nil {
				if r != s.Record {
					h.noteChange()
				}
				g.samples[i].Record, g.samples[i].version = r, version
			}
		}
	}
}

// matchClean is Match for a record without secrets. A filter still selects an object or a method by
// its real name.
func (h *Hub) matchClean(f Filter, r *Record) bool {
	if h.Secrets.Version() != 0 {
		f.Method, f.Objects = h.Secrets.Text(r.Class, f.Method), slices.Clone(f.Objects)
		for i, o := range f.Objects {
			if class, key, one := strings.Cut(o, "/"); one && class == r.Class {
				f.Objects[i] = class + "/" + h.Secrets.Text(class, key)
			}
		}
	}
	return f.Match(r)
}
