package tail

import (
	"net/http"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/cespare/xxhash/v2"
)

// This file says which records are errors, and which errors are similar.

// isError reports whether the history keeps r. keep is as in [Hub.Add].
func (r *Record) isError(keep bool) bool {
	return keep && r.Error != nil || r.Status >= http.StatusInternalServerError ||
		slices.ContainsFunc(r.Logs, Log.isError)
}

func (l Log) isError() bool { return l.Level == "error" }

// framePrefix begins each line of a stack in JavaScript.
const framePrefix = "\n    at "

// describeError returns the first line of an error's text, and its stack if it has one.
func (r *Record) describeError() (message, stack string) {
	if r.Error != nil {
		message = *r.Error
	} else if i := slices.IndexFunc(r.Logs, Log.isError); i >= 0 {
		message = r.Logs[i].Msg
	} else {
		message = "the response has the status " + strconv.Itoa(r.Status)
	}
	if i := strings.Index(message, framePrefix); i >= 0 {
		stack = message[i+1:]
	}
	for _, l := range slices.Backward(r.Logs) { // an uncaught exception comes last
		if i := strings.Index(l.Msg, framePrefix); i >= 0 && stack == "" &&
			(l.isError() || strings.HasPrefix(l.Msg, "Uncaught ")) {
			stack = l.Msg[i+1:]
		}
		if dump, ok := l.Attrs["stack"].(string); ok && stack == "" {
			stack = PanicFrames(dump)
		}
	}
	message, _, _ = strings.Cut(strings.TrimSpace(message), "\n")
	// The errors of the host end with their object, which the record names anyway.
	if i := strings.LastIndex(message, " ["+r.Class+"/"); i > 0 {
		message = message[:i]
	}
	return message, stack
}

// fingerprint has hashes of an error. They are equal in all processes.
type fingerprint struct {
	text   uint64 // of the message as it is
	group  uint64 // of the class, the place in the code, and the message without its particulars
	origin uint64 // of the place in the code, or else of the message's first word
}

// comparedBytes is how much of a message and of a frame decides the group.
const comparedBytes = 200

func takeFingerprint(r *Record) fingerprint {
	message, stack := r.describeError()
	frame, _, _ := strings.Cut(stack, "\n")
	shape := message
	if len(r.Key) > 2 { // a shorter one would be found in other words
		shape = strings.ReplaceAll(shape, r.Key, "#")
	}
	// Without its numbers, a frame stays the same when a deployment moves the code.
	shape, frame = maskNumbers(shape), maskNumbers(frame)
	origin := frame
	if origin == "" {
		origin, _, _ = strings.Cut(shape, " ")
	}
	ending := r.Outcome + r.Code + strconv.Itoa(r.Status)
	return fingerprint{hash(message), hash(r.Class, ending, frame, shape), hash(ending, origin)}
}

func hash(parts ...string) uint64 {
	var d xxhash.Digest
	d.Reset()
	for _, p := range parts {
		_, _ = d.WriteString(p) // a hash does not fail
		_, _ = d.WriteString("\x00")
	}
	return d.Sum64()
}

// maskNumbers replaces each word that has a digit, such as an ID or a time.
func maskNumbers(text string) string {
	isBreak := func(c rune) bool { return !unicode.IsLetter(c) && !unicode.IsDigit(c) }
	words := strings.FieldsFunc(text[:min(len(text), 2*comparedBytes)], isBreak)
	for i, w := range words {
		if strings.ContainsAny(w, "0123456789") {
			words[i] = "#"
		}
	}
	text = strings.Join(slices.Compact(words), " ")
	return text[:min(len(text), comparedBytes)]
}

// Bounds of an error's record in the history.
const (
	sampleText = 6 << 10  // of its error, and of each of its lines
	sampleLogs = 12 << 10 // of all its lines
	sampleHead = 1 << 10  // of its first lines
)

// shorten returns r, or a copy that fits the history. The first lines, errors and the last
// lines stay.
func (r *Record) shorten() *Record {
	if r.size() <= sampleText {
		return r
	}
	short := *r
	if r.Error != nil {
		short.Error = new(cutText(*r.Error))
	}
	logs, room := make([]*Log, len(r.Logs)), sampleLogs
	for i, l := range r.Logs {
		if room-LogSize(&l) < sampleLogs-sampleHead {
			break
		}
		logs[i] = &l
		room -= LogSize(&l)
	}
	for _, errors := range []bool{true, false} {
		for i, l := range slices.Backward(r.Logs) {
			if l.isError() != errors || logs[i] != nil {
				continue
			}
			l.Msg = cutText(l.Msg)
			if LogSize(&l) > sampleLogs {
				l.Attrs = map[string]any{}
			}
			if size := LogSize(&l); size <= room {
				logs[i], room = &l, room-size
			}
		}
	}
	short.Logs = []Log{}
	for _, l := range logs {
		if l != nil {
			short.Logs = append(short.Logs, *l)
		}
	}
	return &short
}

// withFewLines is shorten for the lines alone.
func (r *Record) withFewLines() *Record {
	if r.size() <= sampleLogs {
		return r
	}

	short := *r
	short.Logs = r.shorten().Logs
	return &short
}

func cutText(text string) string {
	if len(text) <= sampleText {
		return text
	}
	return strings.ToValidUTF8(text[:sampleText], "") + "…" // a copy, which lets the rest go
}
