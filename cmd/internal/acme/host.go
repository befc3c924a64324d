package acme

import (
	"crypto/tls"
	"time"
)

// host is what a process knows of a name. It decides when to order, and does no I/O.
//
// Pauses count from the moment at which this process saw a record, so no two clocks are compared.
type host struct {
	name       string
	deployment uint64           // the last one that has asked for the name
	serving    *tls.Certificate // from the record, or else from the copy on disk
	record     *record          // nil until it has been read
	ordering   bool             // in this process
	unstored   error            // of the vault, in this process's last attempt to order

	looked  time.Time // when the record was last read
	changed time.Time // when this version of it was first seen; zero: at the start of the process
	renewed time.Time // when its certificate was seen to replace another, or none
}

// adopt takes a record that has been read. It reports whether the certificate is new.
func (h *host) adopt(r *record, now time.Time) (isNew bool) {
	old := h.record
	h.looked = now
	if old != nil && old.version == r.version {
		return false
	}
	h.record, h.changed, h.unstored = r, now, nil
	if r.pair == nil {
		return false
	}
	isNew = h.serving == nil || !h.serving.Leaf.Equal(r.pair.Leaf)
	if isNew && old != nil {
		h.renewed = now
	}
	h.serving = r.pair
	return isNew
}

// needsCertificate reports whether the cluster has none, or one in the last third of its life.
func (h *host) needsCertificate(now time.Time) bool {
	return h.record == nil || h.record.pair == nil ||
		h.record.pair.Leaf.NotAfter.Sub(now) <= getLifetime(h.record.pair)/3
}

// isDue reports whether to order now.
func (h *host) isDue(now time.Time) bool {
	if h.record == nil || !h.needsCertificate(now) {
		return false
	}
	// To a clock that is far ahead, each new certificate looks old. Without this rule, that process
	// would order until the CA's rate limit stops the whole cluster.
	if pair := h.record.pair; pair != nil && now.Sub(h.renewed) < getLifetime(pair)/3 {
		return false
	}
	f := h.record.Failure
	return f == nil || h.deployment > f.Deployment || now.Sub(h.changed) >= h.record.getPause()
}

// isAwaited reports whether the first certificate may arrive at any moment.
func (h *host) isAwaited() bool {
	return h.serving == nil && (h.record == nil || h.record.Failure == nil ||
		h.deployment > h.record.Failure.Deployment)
}

func (h *host) countFailures() int {
	if h.record.Failure == nil {
		return 0
	}
	return h.record.Failure.Count
}
