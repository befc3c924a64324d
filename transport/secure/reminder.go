package secure

import (
	"log/slog"
	"time"
)

// remindPause is the time after which a warning is repeated. A single line would be gone from the
// log by the day on which it matters.
const remindPause = time.Hour

// note is a line for the log.
type note struct {
	level slog.Level
	text  string
	attrs []any
}

// reminder has the time of the last warning for each trouble that lasts.
type reminder map[trouble]time.Time

type trouble struct{ kind, text string }

// due returns the warnings that are new, or were last given remindPause ago.
func (r *reminder) due(states []State, now time.Time) (notes []note) {
	var lasting reminder
	for _, s := range states {
		for _, n := range warnings(s, now) {
			key := trouble{s.Kind, n.text}
			last, given := (*r)[key]
			if !given || now.Sub(last) >= remindPause {
				last, notes = now, append(notes, n)
			}
			if lasting == nil {
				lasting = reminder{}
			}
			lasting[key] = last
		}
	}
	*r = lasting
	return notes
}

func warnings(s State, now time.Time) (notes []note) {
	if s.Failed != "" {
		text := "the new certificates cannot be used; the old ones stay in use"
		if s.Kind == KindToken {
			text = "the new token cannot be used; the old one stays in use"
		}
		notes = append(notes, note{slog.LevelWarn, text, []any{"kind", s.Kind, "error", s.Failed}})
	}
	if !s.Expiring(now) {
		return notes
	}
	level, text, advice := slog.LevelWarn, "a certificate is about to expire", "issue a new one"
	if s.Kind == KindAuthority {
		advice = "change to a new authority"
	}
	switch {
	case !now.Before(s.NotAfter):
		level, text = slog.LevelError, "a certificate has expired; new connections fail"
	case now.Before(s.NotBefore):
		level, text, advice = slog.LevelError, "a certificate is not valid yet", "check the clock"
	}
	return append(notes, note{level, text,
		[]any{"kind", s.Kind, "file", s.Path, "certificate", s.Expiry(now), "advice", advice}})
}

func renewed(s State) note {
	text := "new certificates are in use"
	if s.Kind == KindToken {
		text = "a new token is in use"
	}
	return note{slog.LevelInfo, text, []any{"kind", s.Kind, "file", s.Path}}
}
