package js

import (
	"context"
	"fmt"
	"log/slog"
	"path"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/go-sourcemap/sourcemap"

	"github.com/ringfence/ringfence/actor/host/tail"
	"github.com/ringfence/ringfence/actor/workers/js/engine"
)

// log returns the instance's logger. For an object, only the event that has the turn may call it.
func (in *instance) log() *slog.Logger {
	switch {
	case in.logger != nil:
	case in.object == nil:
		return in.iso.rt.cfg.Logger
	default:
		in.logger = in.object.state.Logger()
	}
	return in.logger
}

var levels = map[string]slog.Level{"debug": slog.LevelDebug, "warn": slog.LevelWarn,
	"error": slog.LevelError}

func (iso *isolate) log(a engine.Args) (any, error) {
	iso.step.findTrace().addLine(a)
	iso.write(levels[a.Text(0)], a.Text(1))
	return nil, nil
}

func (iso *isolate) write(level slog.Level, text string) {
	if s := iso.step; s != nil {
		s.write(s.findContext(), level, text)
	} else if text, ok := iso.admitLine(nil, text); ok {
		iso.rt.cfg.Logger.Log(context.Background(), level, iso.version.cleanLine(text),
			"worker", hostOf(iso.version.Program).Worker)
	}
}

func (v *version) cleanLine(text string) string {
	return strings.ToValidUTF8(v.redactor.Replace(text), "\uFFFD")
}

// write logs a line of the code. It bypasses Logger.Log, which would walk Go's stack for each one.
func (s *step) write(ctx context.Context, level slog.Level, text string) {
	text, ok := s.in.iso.admitLine(s, text)
	if !ok {
		return
	}

	text = s.in.iso.version.cleanLine(text)
	if h := s.in.log().Handler(); h.Enabled(ctx, level) {
		_ = h.Handle(ctx, slog.NewRecord(time.Now(), level, text, 0)) // as Logger.Log does
	}

	if r := s.in.request; r != nil && r.trigger != nil && r.trigger.pass != nil {
		if log := r.trigger.pass.link.Log; log != nil {
			log.Add(level, text)
		}
	}
}

func (iso *isolate) uncaught(a engine.Args) (any, error) {
	if s := iso.step; s == nil {
		iso.write(slog.LevelError, iso.version.stacks.after(a.Text(0), a.Text(1)))
	} else if s.abort == nil { // after ctx.abort() everything throws
		s.uncaught(a.Text(0), a.Text(1))
	}
	return nil, nil
}

// uncaught logs an exception that no caller gets.
func (s *step) uncaught(text, stack string) {
	s.findTrace().addUncaught(s.in.iso.version, text, stack)
	s.write(tail.WithUncaught(s.findContext()), slog.LevelError,
		s.in.iso.version.stacks.after(text, stack))
}

// stacks maps the stacks of a bundle to its source.
type stacks struct {
	source func() *sourcemap.Consumer // nil without a map that can be read
}

func newStacks(sourceMap []byte) *stacks {
	return &stacks{sync.OnceValue(func() *sourcemap.Consumer {
		c, _ := sourcemap.Parse("", sourceMap) // then stacks name the bundle
		return c
	})}
}

var position = regexp.MustCompile(`\b` + regexp.QuoteMeta(bundleName) + `:(\d+):(\d+)`)

// nodeFrame matches a frame of Node.js, or of a built-in function of V8.
var nodeFrame = regexp.MustCompile(`[ (]node:[\w/]+:\d+:\d+\)?$|\(<anonymous>\)$`)

// maxFrames is how many lines of a stack are shown.
const maxFrames = 30

// mapped returns a stack with positions in the source, and without the frames of the runtime.
func (s *stacks) mapped(stack string) string {
	var lines []string
	for line := range strings.Lines(stack) {
		line = strings.TrimRight(line, "\n")
		isFrame := strings.HasPrefix(line, "    at ")
		if isFrame && (strings.Contains(line, runtimePrefix) || strings.HasSuffix(line,
			"(native)") || nodeFrame.MatchString(line)) {
			continue
		}
		if lines = append(lines, position.ReplaceAllStringFunc(line,
			s.place)); len(lines) == maxFrames {
			break
		}
	}
	return strings.Join(lines, "\n")
}

func (s *stacks) place(inBundle string) (place string) {
	defer func() {
		if recover() != nil { // the library trusts the indexes in a map, and loaded code makes one
			place = inBundle
		}
	}()

	m := position.FindStringSubmatch(inBundle)
	line, _ := strconv.Atoi(m[1])
	column, _ := strconv.Atoi(m[2])
	if c := s.source(); c != nil {
		if file, _, line, column, ok := c.Source(line, max(column-1, 0)); ok {
			return fmt.Sprintf("%s:%d:%d", path.Clean(file), line, column+1)
		}
	}
	return inBundle
}

// causeMark is CAUSE of runtime/host.js.
const causeMark = "\n  [cause]: "

// maxCauses is more than runtime/host.js sends. Loaded code may send any number.
const maxCauses = 16

// after returns the text of an exception, followed by its mapped stack and its causes.
func (s *stacks) after(text, stack string) string {
	parts := strings.SplitN(stack, causeMark, maxCauses+1)
	text = s.appendFrames(text, parts[0])
	for _, part := range parts[1:] {
		cause, rest, _ := strings.Cut(part, "\n")
		text += causeMark + s.appendFrames(cause, "\n"+rest)
	}
	return text
}

// maxStoredStack is how many bytes of a stack a run stores.
const maxStoredStack = 1 << 10

// firstFrames returns the first mapped frames of an exception, without its text and its causes.
func (s *stacks) firstFrames(stack string) string {
	stack, _, _ = strings.Cut(stack, causeMark)
	frames := s.appendFrames("", stack)
	if len(frames) > maxStoredStack {
		frames = frames[:strings.LastIndex(frames[:maxStoredStack], "\n")]
	}
	return strings.ToValidUTF8(strings.TrimPrefix(frames, "\n"), "\uFFFD")
}

func (s *stacks) appendFrames(text, stack string) string {
	// A stack may begin with the text, if a library has made it look like one of V8.
	if i := strings.Index(stack, "    at "); i >= 0 {
		return strings.TrimRight(text+"\n"+s.mapped(stack[i:]), "\n")
	}
	return text
}
