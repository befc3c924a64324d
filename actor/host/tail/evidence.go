package tail

import (
	"slices"
	"strings"
)

// Failure is an error of code that has run outside of the event that reports it, as a workflow's
// step does.
type Failure struct {
	Message string
	Stack   string // its frames
	Earlier []Log  // see Record.Earlier
}

func (f *Failure) Error() string { return f.Message }

// split returns r as readers get it now, and as it is kept. Both are r unless it has earlier lines.
func (r *Record) split() (live, kept *Record) {
	if len(r.Earlier) == 0 {
		return r, r
	}

	earlier := slices.Clone(r.Earlier)
	if r.Error == nil { // its first logged error names its group
		earlier = slices.DeleteFunc(earlier, Log.isError)
	}
	r.Earlier = nil
	whole := *r
	whole.Logs = append(earlier, r.Logs...)
	return r, &whole
}

// maxGoFrames is how many frames PanicFrames returns.
const maxGoFrames = 16

// PanicFrames returns the frames below the panic in a result of debug.Stack, in the form that
// JavaScript has. So the first one is the place of the mistake, and decides the error's group.
func PanicFrames(stack string) string {
	const call = "\npanic("
	i := strings.LastIndex(stack, call) // a deferred function may have panicked again
	if i < 0 {
		return ""
	}

	var frames []string
	lines := strings.Split(stack[i+len(call):], "\n")
	for i := 2; i < len(lines) && len(frames) < maxGoFrames; i++ {
		place, isPlace := strings.CutPrefix(lines[i], "\t")
		name := lines[i-1]
		if !isPlace || strings.HasPrefix(name, "runtime.") || !strings.HasSuffix(name, ")") {
			continue
		}
		name = name[:max(0, strings.LastIndex(name, "("))]
		name = name[strings.LastIndex(name, "/")+1:]
		place, _, _ = strings.Cut(place, " +0x")
		frames = append(frames, "    at "+name+" ("+place+")")
	}
	return strings.Join(frames, "\n")
}
