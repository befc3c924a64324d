package shard

import (
	"slices"
	"strings"
)

// keptUndos limits the lines in a MetaUndos record.
const keptUndos = 100

// AddUndo returns the MetaUndos record with r's undo point added. The record contains one line per
// rewind, newest last, consisting of its Promise, a space and its Undo.
func AddUndo(record []byte, r Rewind) []byte {
	lines := slices.DeleteFunc(slices.Collect(strings.Lines(string(record))),
		func(line string) bool { return strings.HasPrefix(line, r.Promise+" ") })
	lines = append(lines, r.Promise+" "+r.Undo+"\n")
	return []byte(strings.Join(lines[max(len(lines)-keptUndos, 0):], ""))
}

// FindUndo looks up the undo point for a promise in a MetaUndos record.
func FindUndo(record []byte, promise string) (undo string, ok bool) {
	for line := range strings.Lines(string(record)) {
		if undo, ok := strings.CutPrefix(line, promise+" "); ok {
			return strings.TrimSuffix(undo, "\n"), true
		}
	}
	return "", false
}
