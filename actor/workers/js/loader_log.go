package js

import (
	"context"
	"log/slog"
	"maps"
	"sync"

	"github.com/ringfence/ringfence/actor/workers/js/internal/loader"
)

// The lines of loaded code appear under the Worker that has loaded it, after loadedPrefix.
const (
	loadedPrefix = "[loaded code] "
	floodText    = "further lines are dropped, because it logs too much"
)

// lineThrottle is shared by all code that one Worker has loaded.
type lineThrottle struct {
	mu sync.Mutex // nothing is locked under it
	loader.Throttle
}

// logLoaded logs a line about a request of loaded code, outside of its steps.
func (in *instance) logLoaded(ctx context.Context, level slog.Level, text string) {
	if text, ok := in.iso.admitLine(nil, text); ok {
		in.log().Log(ctx, level, in.iso.version.cleanLine(text))
	}
}

// admitLine returns a line as it is logged, or false if it is dropped. s may be nil.
func (iso *isolate) admitLine(s *step, text string) (string, bool) {
	w := iso.version.loaded
	if w == nil {
		return text, true
	}
	var logged *int
	if usage := s.findCallUsage(); usage != nil { // other work may last for days
		logged = &usage.logged
	}

	w.lines.mu.Lock()
	defer w.lines.mu.Unlock()
	switch w.lines.Admit(len(text), logged, iso.rt.readClock()) {
	case loader.Drop:
		return "", false
	case loader.Warn:
		text = floodText
	}
	return loadedPrefix + text, true
}

func (rt *Runtime) findThrottleLocked(worker string) *lineThrottle {
	l := &rt.loaders
	if l.throttles == nil {
		l.throttles = map[string]*lineThrottle{}
	}
	if l.throttles[worker] == nil {
		l.throttles[worker] = new(lineThrottle)
	}
	return l.throttles[worker]
}

func (rt *Runtime) keepThrottlesLocked() {
	maps.DeleteFunc(rt.loaders.throttles, func(worker string, _ *lineThrottle) bool {
		for p := range rt.kept {
			if p.Worker == worker {
				return false
			}
		}
		return true
	})
}
