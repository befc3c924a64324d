package host

import (
	"fmt"
	"slices"
	"sync"

	"github.com/ringfence/ringfence/actor"
)

// noticesMost bounds the notices that a host keeps.
const noticesMost = 100

// notices are mistakes in the classes, each with one object.
type notices struct {
	mu      sync.Mutex
	objects map[string]string // by the text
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
	if b.s.h.notices.add(b.root(), text) {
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
