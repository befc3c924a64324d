package nemesis

import (
	"container/heap"
	"math/rand/v2"
	"time"
)

// wireFaults describes what a switch does to frames. Shares are from 0 to 1.
type wireFaults struct {
	Delay  time.Duration // delay of each frame
	Jitter time.Duration // maximum additional delay; frames stay in order
	// share of frames that are late by Delay and two Jitters more, so that later ones overtake them
	Late    float64
	Loss    float64
	Doubles float64
	Flips   float64 // share of frames with one wrong bit
	Rate    float64 // bytes per second that each port may send; 0: no limit

	Far map[link]time.Duration // additional delay of some links
}

// wire decides from a seed what happens to each frame, and when. It has no clock, lock or
// goroutine.
type wire struct {
	faults wireFaults
	count  map[string]int // number of frames by what happened to them

	rng   *rand.Rand
	queue frames
	bytes int
	seq   int
	last  map[link]time.Duration // arrival time of the last frame of a link that kept its place
	// by sending port: when its line is free again
	busy map[int]time.Duration
}

type link struct{ from, to int }

// delivery is a frame that arrives at a port.
type delivery struct {
	to    int
	frame []byte
	at    time.Duration
	seq   int // order of frames with the same time
}

// wireMost is the maximum number of frames on their way, and wireQueue the maximum time that a
// frame waits for a busy line. A switch drops frames beyond that.
const (
	wireMost  = 32 << 20
	wireQueue = 400 * time.Millisecond
)

func newWire(seed uint64) *wire {
	return &wire{
		count: map[string]int{},
		rng:   rand.New(rand.NewPCG(seed, 0)),
		last:  map[link]time.Duration{},
		busy:  map[int]time.Duration{},
	}
}

// send accepts a frame, which the caller must not change afterwards.
func (w *wire) send(now time.Duration, from, to int, frame []byte) {
	w.count["sent"]++
	if w.drawn(w.faults.Loss) {
		w.count["lost"]++
		return
	}
	begins := max(now, w.busy[from])
	if w.bytes+len(frame) > wireMost || w.faults.Rate > 0 && begins-now > wireQueue {
		w.count["without room"]++
		return
	}
	if w.faults.Rate > 0 {
		now = begins + time.Duration(float64(len(frame))/w.faults.Rate*float64(time.Second))
		w.busy[from] = now
	}
	if w.drawn(w.faults.Flips) && len(frame) > 14 {
		w.count["flipped"]++
		frame = append([]byte(nil), frame...)
		// not in the Ethernet header, which has its own checksum
		bit := w.rng.IntN(8 * (len(frame) - 14))
		frame[14+bit/8] ^= 1 << (bit % 8)
	}
	w.put(now, link{from, to}, frame)
	if w.drawn(w.faults.Doubles) {
		w.count["doubled"]++
		w.put(now, link{from, to}, frame)
	}
}

func (w *wire) put(now time.Duration, l link, frame []byte) {
	at := now + w.faults.Delay + w.faults.Far[l]
	if w.faults.Jitter > 0 {
		at += time.Duration(w.rng.Int64N(int64(w.faults.Jitter)))
	}
	if w.drawn(w.faults.Late) {
		w.count["late"]++
		at += 2*w.faults.Jitter + w.faults.Delay
	} else {
		at = max(at, w.last[l])
		w.last[l] = at
	}
	w.seq++
	w.bytes += len(frame)
	heap.Push(&w.queue, delivery{l.to, frame, at, w.seq})
}

func (w *wire) drawn(part float64) bool { return part > 0 && w.rng.Float64() < part }

// due returns the next frame that has arrived, if any.
func (w *wire) due(now time.Duration) (d delivery, ok bool) {
	if len(w.queue) == 0 || w.queue[0].at > now {
		return d, false
	}
	d = heap.Pop(&w.queue).(delivery)
	w.bytes -= len(d.frame)
	return d, true
}

// next returns the time when the next frame arrives, if there is one.
func (w *wire) next() (at time.Duration, ok bool) {
	if len(w.queue) == 0 {
		return 0, false
	}
	return w.queue[0].at, true
}

// frames is a heap, the earliest first.
type frames []delivery

func (f frames) Len() int      { return len(f) }
func (f frames) Swap(i, j int) { f[i], f[j] = f[j], f[i] }
func (f *frames) Push(x any)   { *f = append(*f, x.(delivery)) }
func (f frames) Less(i, j int) bool {
	return f[i].at < f[j].at || f[i].at == f[j].at && f[i].seq < f[j].seq
}

func (f *frames) Pop() any {
	last := (*f)[len(*f)-1]
	(*f)[len(*f)-1] = delivery{} // release the frame
	*f = (*f)[:len(*f)-1]
	return last
}
