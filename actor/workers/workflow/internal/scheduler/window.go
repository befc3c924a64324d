package scheduler

const (
	// FirstWindow is how many passes of a workflow begin at once after a quiet time.
	FirstWindow = 32
	// MaxWindow is more than the passes that the host lets a class have.
	MaxWindow = 16_384

	// trickle is how many places are added at a time while memory is short and no pass ends.
	trickle = 8
	// cautionTime is how long a window grows slowly after a break. If it doubled again at once, the
	// same passes would break their isolate forever.
	cautionTime = 10 * 60 * 1000
)

// Window decides how many passes of one workflow may run on a node. Nothing tells the memory of a
// pass before it has run. So the window starts small, grows while it is full and memory is
// plentiful, and halves when an isolate breaks.
type Window struct {
	size     int // 0: FirstWindow
	halvings int
	cautious int64 // until when
	credit   int   // calls of Grow since the last place that it has added cautiously
}

// Load is the state of a workflow on a node.
type Load struct {
	Now              int64
	Running, Waiting int
	IsShort          bool // of memory
	IsStill          bool // no pass has ended for a while
	Cap              int  // the node's part of concurrency.limit; 0: none
}

// ShareLimit returns Load.Cap for a node that owns some of all shards. It rounds down, so that the
// parts add up to no more than the limit. But a node without a place would never run its runs.
func ShareLimit(limit, owned, shards int) int {
	if limit <= 0 {
		return 0
	}
	return max(int(int64(limit)*int64(owned)/int64(shards)), 1)
}

// Grow adds up to n places if passes wait for them, and returns how many passes may run.
func (w *Window) Grow(n int, l Load) (places int) {
	if w.size == 0 {
		w.size = FirstWindow
	}

	isCautious := l.Now < w.cautious
	switch {
	case l.IsShort:
		w.size = max(min(w.size, l.Running), 1)
		// Only the end of passes frees their memory, and those may be waiting for queued runs.
		if !l.IsStill {
			return 1
		}
		return l.within(l.Running + trickle)
	case l.Running+l.Waiting == 0 && !isCautious: // the next runs may be larger, or smaller
		w.size = FirstWindow
	case l.Waiting == 0 || l.Running < w.size:
	case !isCautious:
		w.size = min(w.size+min(n, w.size), MaxWindow)
	default:
		w.credit += min(n, 1)
		if w.credit >= w.size {
			w.size++
			w.credit = 0
		}
	}

	return l.within(w.size)
}

func (l Load) within(places int) int {
	if l.Cap > 0 {
		return min(places, l.Cap)
	}
	return places
}

// Halvings returns a number that each Halve changes.
func (w *Window) Halvings() int { return w.halvings }

// Halve follows the break of an isolate. since is Halvings from when the pass began, so that all
// passes of that isolate halve the window once.
func (w *Window) Halve(since int, l Load) {
	if since == w.halvings {
		w.size = max(min(w.size, l.Running)/2, 1)
		w.halvings++
		w.cautious = l.Now + cautionTime
	}
}
