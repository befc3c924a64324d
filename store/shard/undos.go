package shard

import (
	"slices"
	"strings"
)

// keptUndos bounds the lines of a MetaUndos record.
const keptUndos = 100

// AddUndo returns a MetaUndos record that also has the undo of r. The record has one line for each
// rewind, newest last: its Promise, a space, and its Undo.
func AddUndo(record []byte, r Rewind) []byte {
	lines := slices.DeleteFunc(slices.Collect(strings.Lines(string(record))),
		func(line string) bool { return strings.HasPrefix(line, r.Promise+" ") })
	lines = append(lines, r.Promise+" "+r.Undo+"\n")
	return []byte(strings.Join(lines[max(len(lines)-keptUndos, 0):], ""))
}

// FindUndo returns the undo that a MetaUndos record has for a promise.
func FindUndo(record []byte, promise string) (undo string, ok bool) {
	for line := range strings.Lines(string(record)) {
		if undo, ok := strings.CutPrefix(line, promise+" "); ok {
			return strings.TrimSuffix(undo, "\n"), true
		}
	}
	return "", false
}
