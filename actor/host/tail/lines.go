package tail

import (
	"log/slog"
	"slices"
	"time"
)

// Bounds of the lines of one event.
const (
	// EventBytes is the limit for an ordinary event.
	EventBytes = 64 << 10
	// LastingBytes is the limit for work that may last for days, such as a socket or a run.
	LastingBytes = 12 << 10

	eventLines = 100
	headBytes  = 4 << 10
)

// Lines gathers what an event logs. Every event does so, because nobody knows yet whether it will
// fail. The zero value is ready. It is not safe for concurrent use.
//
// Lines that do not fit are dropped from the middle: the first ones say whom the event serves, and
// the last ones how it has failed. The first error stays too, since it makes the event an error.
type Lines struct {
	kept           []Log
	size           int
	head, headSize int  // of the lines that are never dropped
	headHasError   bool // one of them is an error
	omitted        int
	lastOmitted    time.Time
}

// Add adds a line, whose Attrs may be nil, and drops others until about limit bytes remain.
func (b *Lines) Add(l Log, limit int) {
	size := LogSize(&l)
	if b.headSize+size > limit {
		b.omit(&l)
		return
	}

	if b.kept == nil {
		b.kept = make([]Log, 0, 4)
	}
	b.kept = append(b.kept, l)
	b.size += size
	if b.head == len(b.kept)-1 && b.size <= headBytes {
		b.extendHead()
	}

	for b.head < len(b.kept) && (len(b.kept) > eventLines || b.size > limit) {
		oldest := &b.kept[b.head]
		if oldest.isError() && !b.headHasError {
			b.extendHead()
			continue
		}
		b.omit(oldest)
		b.size -= LogSize(oldest)
		b.kept = slices.Delete(b.kept, b.head, b.head+1)
	}
}

func (b *Lines) extendHead() {
	l := &b.kept[b.head]
	b.headHasError = b.headHasError || l.isError()
	b.headSize += LogSize(l)
	b.head++
}

func (b *Lines) omit(l *Log) {
	b.omitted++
	b.lastOmitted = l.At
}

const textOmitted = "some log lines are omitted: the event logged too much"

// Logs returns a copy of the lines, which is never nil. A last line counts the omitted ones.
func (b *Lines) Logs() []Log {
	logs := append([]Log{}, b.kept...)
	for i := range logs {
		if logs[i].Attrs == nil {
			logs[i].Attrs = map[string]any{}
		}
	}

	if b.omitted > 0 {
		logs = append(logs, Log{At: b.lastOmitted, Level: "warn", Msg: textOmitted,
			Attrs: map[string]any{"lines": b.omitted}})
	}
	return logs
}

// Level returns the name of a level in a Log.
func Level(l slog.Level) string {
	switch {
	case l < slog.LevelInfo:
		return "debug"
	case l < slog.LevelWarn:
		return "info"
	case l < slog.LevelError:
		return "warn"
	}
	return "error"
}

// ProcessLevel returns the level of l in the log of its process. ok is false if only records
// have l.
func (l Log) ProcessLevel() (level slog.Level, ok bool) {
	if l.Thrown {
		return slog.LevelInfo, true
	}
	err := level.UnmarshalText([]byte(l.Level))
	return level, err == nil && l.Msg != textOmitted
}
