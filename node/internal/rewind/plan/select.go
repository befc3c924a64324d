package plan

import (
	"fmt"
	"maps"
	"slices"

	"github.com/ringfence/ringfence/store/shard"
)

// Changed is an object that a rewind of many objects must put back.
type Changed struct {
	Key string
	// HasLaterWrites says that another version has written it after the selected one did.
	HasLaterWrites bool
}

// Selector finds the objects of one class whose data has changed since a restore point. It reads a
// shard's log after that point, in which each write belongs to the object's last [shard.Stamp].
type Selector struct {
	version string // empty: any change counts
	from    uint64 // the log file of the restore point
	fileOf  func(bookmark string) uint64
	objects map[string]*history
}

// author is who has written an object, as a bit of a set.
type author uint8

const (
	bySelected author = 1 << iota // the version that is looked for
	byOther                       // another version
	byLater                       // another version, after bySelected
	byHost                        // an operator, an expiry or an alarm's retry
	byFirst                       // whoever had the last stamp at the restore point
	byUnknown                     // no stamp tells
	noAuthors  author = 0
)

// history is what has happened to one object since the restore point.
type history struct {
	writer author // of the next write
	first  author // what byFirst stands for
	// steps has an entry for each log file that changed the set, because a rewind to a later
	// restore point, such as an undo, brings back the writes that the object had there.
	steps []step
}

// step has the authors of the writes that are in effect at the end of a log file.
type step struct {
	file    uint64
	authors author
}

func (h *history) authorsAt(file uint64) author {
	for _, s := range slices.Backward(h.steps) {
		if s.file <= file {
			return s.authors
		}
	}
	return noAuthors
}

func (h *history) authors() author {
	if len(h.steps) == 0 {
		return noAuthors
	}
	return h.steps[len(h.steps)-1].authors
}

func (h *history) set(file uint64, authors author) {
	if authors != h.authors() {
		h.steps = append(h.steps, step{file, authors})
	}
}

// NewSelector returns a selector for the writes of a version after the log file from. An empty
// version selects all changes. fileOf returns the log file of a restore point, or 0.
func NewSelector(version string, from uint64, fileOf func(bookmark string) uint64) *Selector {
	return &Selector{version: version, from: from, fileOf: fileOf, objects: map[string]*history{}}
}

// Add takes the next writes of the log, which are those of a file. It keeps none of their bytes.
func (s *Selector) Add(file uint64, ws []shard.Write) {
	for i := range ws {
		w := &ws[i]
		_, key, _, ofObject := shard.ParseObject(w.Key)
		stamp, isStamp := shard.ParseStamp(w)
		if !ofObject || !isStamp && !shard.ChangesData(w) {
			continue
		}

		h := s.objects[string(key)]
		if h == nil {
			h = &history{writer: byFirst, first: byUnknown}
			s.objects[string(key)] = h
		}

		switch {
		case !isStamp && h.writer == byOther && h.authors()&bySelected != 0:
			h.set(file, h.authors()|byOther|byLater)
		case !isStamp:
			h.set(file, h.authors()|h.writer)
		case stamp.Rewound == "":
			h.writer = s.authorOf(stamp.Version)
		default:
			at := s.fileOf(stamp.Rewound)
			h.set(file, h.authorsAt(at)|s.authorsBefore(at))
			h.writer = byUnknown
		}
	}
}

// authorsBefore counts a rewind beyond the restore point as a change, although of no version.
func (s *Selector) authorsBefore(file uint64) author {
	if file < s.from {
		return byHost
	}
	return noAuthors
}

func (s *Selector) authorOf(version string) author {
	switch version {
	case "":
		return byHost
	case s.version:
		return bySelected
	}
	return byOther
}

// Unstamped returns the range of the keys whose writes up to the restore point AddEarlier needs, or
// nil if it needs none. Call it after the last Add.
func (s *Selector) Unstamped(class string) []shard.ObjectRange {
	var keys []string
	for key, h := range s.objects {
		if s.version != "" && h.authors()&byFirst != 0 {
			keys = append(keys, key)
		}
	}
	if len(keys) == 0 {
		return nil
	}
	return []shard.ObjectRange{{Start: shard.WriterKey(class, slices.Min(keys)),
		End: append(shard.WriterKey(class, slices.Max(keys)), 0)}}
}

// AddEarlier takes the next writes that give the state at the restore point.
func (s *Selector) AddEarlier(ws []shard.Write) {
	for i := range ws {
		w := &ws[i]
		_, key, rest, _ := shard.ParseObject(w.Key)
		h := s.objects[string(key)]
		switch {
		case h == nil || shard.IsObjectKey(w.Key) || string(rest) != string(shard.MetaWriter):
		case w.Delete:
			h.first = byUnknown
		default:
			h.first = s.authorOf(string(w.Value))
		}
	}
}

// End returns the selected objects, sorted. It fails if the version may have written another one.
func (s *Selector) End(class string) (all []Changed, _ error) {
	for _, key := range slices.Sorted(maps.Keys(s.objects)) {
		h := s.objects[key]
		by := h.authors()
		if by&byFirst != 0 {
			by |= h.first
			if h.first == bySelected && by&byOther != 0 {
				by |= byLater
			}
		}

		switch {
		case by&bySelected != 0, s.version == "" && by != noAuthors:
			all = append(all, Changed{key, by&byLater != 0})
		case by&byUnknown != 0:
			return nil, fmt.Errorf("the backup does not tell which version wrote %s/%s, because "+
				"not all nodes had been upgraded then; choose a later restore point, or leave out "+
				"--version", class, key)
		}
	}
	return all, nil
}
