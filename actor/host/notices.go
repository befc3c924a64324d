package host

import (
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/ringfence/ringfence/actor"
)

// noticesMost bounds the notices that a host keeps.
const noticesMost = 100

// droppedMost bounds the dropped alarms that a host keeps of each class.
const droppedMost = 10

// notices are mistakes in the classes, each with one object, and the last dropped alarms.
type notices struct {
	mu      sync.Mutex
	objects map[string]string         // by the text
	dropped map[string][]DroppedAlarm // by class, the newest last
}

// add keeps a text, and reports whether it is new.
func (n *notices) add(id actor.ID, text string) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	if _, known := n.objects[text]; known || len(n.objects) == noticesMost {
		return false
	}
	if n.objects == nil {
		n.objects = map[string]string{}
	}
	n.objects[text] = id.String()
	return true
}

// Notice reports a mistake in the object's class. Each text is logged once, and kept for Notices.
func (b *instance) Notice(text string) {
	if b.s.h.notices.add(b.id(), text) {
		b.Logger().Warn(text)
	}
}

// Notices returns the mistakes that were found in the classes since the host began, sorted.
func (h *Host) Notices() (texts []string) {
	h.notices.mu.Lock()
	defer h.notices.mu.Unlock()
	for text, object := range h.notices.objects {
		texts = append(texts, fmt.Sprintf("%s (first seen in %s)", text, object))
	}
	slices.Sort(texts)
	return texts
}

// DroppedAlarm is an alarm that failed its last retry, or whose class has no handler.
type DroppedAlarm struct {
	Object actor.ID
	At     time.Time
}

// dropAlarm counts and remembers a dropped alarm. No caller gets an error, so operators must.
func (h *Host) dropAlarm(id actor.ID) {
	h.counts.alarmsDropped.Add(1)
	n := &h.notices
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.dropped == nil {
		n.dropped = map[string][]DroppedAlarm{}
	}
	last := slices.DeleteFunc(n.dropped[id.Class],
		func(d DroppedAlarm) bool { return d.Object == id })
	last = append(last, DroppedAlarm{id, time.Now()})
	n.dropped[id.Class] = last[max(0, len(last)-droppedMost):]
}

// DroppedAlarms returns the last alarms of each class that were dropped since a time, the newest
// first.
func (h *Host) DroppedAlarms(since time.Time) (out []DroppedAlarm) {
	h.notices.mu.Lock()
	defer h.notices.mu.Unlock()
	for _, last := range h.notices.dropped {
		out = append(out, last...)
	}
	out = slices.DeleteFunc(out, func(d DroppedAlarm) bool { return d.At.Before(since) })
	slices.SortFunc(out, func(a, b DroppedAlarm) int { return b.At.Compare(a.At) })
	return out
}
