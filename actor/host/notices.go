package host

import (
	"fmt"
	"slices"
	"sync"
)

// noticesMost bounds the notices that a host keeps.
const noticesMost = 100

// notices are mistakes in the classes, each with one object.
type notices struct {
	mu      sync.Mutex
	objects map[string]string // by the text
}

// Notice reports a mistake in the object's class. Each text is logged once, and kept for Notices.
func (b *instance) Notice(text string) {
	n := &b.s.h.notices
	n.mu.Lock()
	_, known := n.objects[text]
	if known = known || len(n.objects) == noticesMost; !known {
		if n.objects == nil {
			n.objects = map[string]string{}
		}
		n.objects[text] = b.id().String()
	}
	n.mu.Unlock()
	if !known {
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
