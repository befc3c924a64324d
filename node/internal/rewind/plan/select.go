package plan

import (
	"fmt"
	"maps"
	"slices"

	"github.com/ringfence/ringfence/store/shard"
	"github.com/ringfence/ringfence/transport"
)

// Changed is an object that a rewind of many objects must put back.
type Changed struct {
	Key string

	// The writes that it loses besides the selected ones. See [transport.RewindCounts].
	HasLaterWrites    bool
	HasEarlierWrites  bool
	HasOperatorWrites bool
}

// Count returns the counts of a selection.
func Count(all []Changed) transport.RewindCounts {
	sum := transport.RewindCounts{Objects: len(all)}
	for _, c := range all {
		if c.HasLaterWrites {
			sum.LaterWrites++
		}
		if c.HasEarlierWrites {
			sum.EarlierWrites++
		}
		if c.HasOperatorWrites {
			sum.OperatorWrites++
		}
	}
	return sum
}

// Selector finds the objects of one class whose data has changed since a restore point. It reads a
// shard's log after that point, in which each write belongs to the object's last [shard.Stamp].
type Selector struct {
	version string // empty: any change counts
	from    uint64 // the log file of the restore point
	fileOf  func(bookmark string) uint64
	objects map[string]*history
	// undone is nil unless the selected write is a rewind. It has its restore points by key.
	undone map[string]string
}

// author is who has written an object, as a bit of a set.
type author uint8

const (
	bySelected author = 1 << iota // the version or rewind that is looked for
	byOther                       // another version
	byLater                       // another version, after bySelected
	byEarlier                     // another version, before bySelected
	byOperator                    // the host, in storage: an import, deletion, rewind or expiry
	byHost                        // the host, in records alone, as for an alarm's retry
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

// NewUndoSelector returns a selector for the objects in which a rewind is still in effect. from is
// the log file of its undo point, and moments has the restore point of each of its keys.
func NewUndoSelector(moments map[string]string, from uint64, fileOf func(string) uint64) *Selector {
	s := NewSelector("", from, fileOf)
	s.undone = moments
	for key := range moments { // also those that the owner has not written yet
		s.objects[key] = &history{writer: byOther, steps: []step{{from + 1, bySelected}}}
	}
	return s
}

// selectsAll reports whether any change counts.
func (s *Selector) selectsAll() bool { return s.version == "" && s.undone == nil }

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
		if h == nil && s.undone != nil {
			continue
		} else if h == nil {
			h = &history{writer: byFirst, first: byUnknown}
			s.objects[string(key)] = h
		}

		switch {
		case !isStamp && h.writer == byHost && shard.IsObjectKey(w.Key):
			h.set(file, h.authors()|byOperator)
		case !isStamp:
			h.set(file, h.authors().followedBy(h.writer))
		case stamp.Rewound != "":
			h.set(file, s.authorsAfter(stamp, h, s.undone[string(key)]))
			h.writer = byUnknown
		case stamp.IsDeletion && !s.selectsAll():
			// No selected write is left, and a rewind would bring back data erased on purpose.
			h.set(file, byOperator)
			h.writer = byHost
		default:
			h.writer = s.authorOf(stamp.Version)
		}
	}
}

// followedBy returns the set after another write.
func (a author) followedBy(next author) author {
	switch {
	case next == byOther && a&bySelected != 0:
		a |= byLater
	case next == bySelected && a&(bySelected|byOther) == byOther:
		a |= byEarlier
	}
	return a | next
}

// authorsAfter returns whose writes are in effect after a rewind. undone is the restore point of
// the selected rewind, if any.
func (s *Selector) authorsAfter(rewind shard.Stamp, h *history, undone string) author {
	if rewind.Rewound == undone && rewind.Version == "" {
		return bySelected
	}

	at := s.fileOf(rewind.Rewound)
	authors := h.authorsAt(at)
	if at < s.from && s.undone != nil { // the object is not back
		authors = bySelected
	}
	switch {
	case rewind.Version != "" && !s.selectsAll(): // a bookmark's restore is a write
		return authors.followedBy(s.authorOf(rewind.Version))
	case at < s.from:
		return authors | byOperator
	}
	return authors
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
		if by&byFirst != 0 { // its writes precede all others
			switch {
			case h.first == bySelected && by&byEarlier != 0:
				by = by&^byEarlier | byLater
			case h.first == bySelected && by&(bySelected|byOther) == byOther:
				by |= byLater
			case h.first == byOther:
				by |= byEarlier
			}
			by |= h.first
		}

		switch {
		case by == noAuthors, s.undone != nil && by&bySelected == 0:
		case s.selectsAll():
			all = append(all, Changed{Key: key})
		case s.undone != nil:
			all = append(all, Changed{Key: key, HasLaterWrites: by&^(bySelected|byHost) != 0})
		case by&bySelected != 0:
			all = append(all, Changed{Key: key, HasLaterWrites: by&byLater != 0,
				HasEarlierWrites:  by&(byEarlier|byUnknown) != 0,
				HasOperatorWrites: by&byOperator != 0})
		case by&byUnknown != 0:
			return nil, fmt.Errorf("the backup does not tell which version wrote %s/%s, because "+
				"not all nodes had been upgraded then; choose a later restore point, or leave out "+
				"--version", class, key)
		}
	}
	return all, nil
}
