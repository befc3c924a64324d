package store

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"
)

const (
	// lastingDamage is how long after its first observation damage must be observed again to count
	// as lasting.
	lastingDamage = 30 * time.Second
	// maxSuspects bounds what is read again after all reads of a disk have failed. Damage to any
	// further file is found by its next read.
	maxSuspects = 16
	// maxCause is how many bytes of the text of an error are kept.
	maxCause = 500
)

// The parts of a directory that can be suspect, besides its tables and blob files.
const (
	partManifest = "MANIFEST"
	partOpen     = "open"    // whatever has made Open fail; cleared when it succeeds
	partUnknown  = "unknown" // cleared by reading all files
	partWrites   = "writes"  // see ErrLostWrites; never cleared
)

// suspect is a part of the directory that has failed, and has not been found intact since.
type suspect struct {
	Part      string    `json:"part"` // the name of a table or blob file, or one of the above
	Cause     string    `json:"cause"`
	Since     time.Time `json:"since"`
	IsLasting bool      `json:"lasting,omitempty"`

	repeats int // observations after the first, by this process
}

// suspects are the known damage, the oldest first.
type suspects []suspect

func isDataFile(name string) bool { return isTable(name) || isBlob(name) }

func (all suspects) index(part string) int {
	return slices.IndexFunc(all, func(s suspect) bool { return s.Part == part })
}

// observe adds an observation, and reports whether the file DAMAGED must change.
func (all *suspects) observe(part, cause string, now time.Time) bool {
	i := all.index(part)
	if i < 0 && len(*all) >= maxSuspects && isDataFile(part) {
		return false
	}
	if i < 0 {
		*all = append(*all, suspect{Part: part, Cause: shortCause(cause), Since: now,
			IsLasting: part == partWrites})
		return true
	}

	s := &(*all)[i]
	s.repeats++
	switch {
	case s.IsLasting:
		return false
	case s.Since.IsZero() || s.Since.After(now): // an earlier process had a wrong clock
		s.Since = now
		return true
	}
	s.IsLasting = now.Sub(s.Since) >= lastingDamage
	return s.IsLasting
}

// worst returns a copy of the first lasting suspect, or else of the first, or nil.
func (all suspects) worst() *suspect {
	if len(all) == 0 {
		return nil
	}
	return new(all[max(slices.IndexFunc(all, func(s suspect) bool { return s.IsLasting }), 0)])
}

func shortCause(text string) string {
	text = strings.Join(strings.Fields(text), " ")
	return strings.ToValidUTF8(text[:min(len(text), maxCause)], "")
}

// encode returns the file DAMAGED: the worst cause in one line, and all suspects in the next.
func (all suspects) encode() ([]byte, error) {
	list, err := json.Marshal(all)
	return fmt.Appendf(nil, "%s\n%s\n", all.worst().Cause, list), err
}

// decodeSuspects returns at least one suspect. The file of version 0.5.0 has only a cause.
func decodeSuspects(file []byte) (all suspects) {
	cause, list, _ := bytes.Cut(file, []byte("\n"))
	if json.Unmarshal(list, &all) != nil || len(all) == 0 {
		all = suspects{{Part: partUnknown, Cause: string(cause)}}
	}

	for i := range all {
		all[i].Cause = cmp.Or(shortCause(all[i].Cause), "the file "+fileDamaged+" gives no cause")
	}
	return all
}
