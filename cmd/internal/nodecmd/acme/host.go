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
	generation string           // of the keys that the cluster wants
	serving    *tls.Certificate // from the record, or else from the copy on disk
	record     *record          // nil until it has been read
	ordering   bool             // in this process
	unstored   error            // of the vault, in this process's last attempt to order
	sign       sign             // the best one since the record has changed

	looked  time.Time // when the record was last read
	changed time.Time // when this version of it was first seen; zero: at the start of the process
	renewed time.Time // when its certificate was seen to replace another, or none
	probed  time.Time // when this process has last begun a probe

	revoking time.Time // when this process has last tried to revoke the retired certificates

	advice  advice    // of the CA, for the record's certificate
	advised time.Time // when a certificate was last replaced on such advice
}

// advice is the renewal information of RFC 9773.
type advice struct {
	end, at time.Time // of the suggested window, and the moment chosen in it; zero: none
	next    time.Time // when to ask again
}

// adopt takes a record that has been read. It reports whether the certificate is new.
func (h *host) adopt(r *record, now time.Time) (isNew bool) {
	old := h.record
	h.looked = now
	if old != nil && old.version == r.version {
		return false
	}

	wasAdvised := h.isAdvised(now)
	h.record, h.changed, h.unstored, h.sign = r, now, nil, noSign
	if r.pair == nil {
		return false
	}

	isNew = h.serving == nil || !h.serving.Leaf.Equal(r.pair.Leaf)
	if isNew {
		h.advice = advice{}
	}
	if isNew && old != nil {
		h.renewed = now
	}
	if isNew && wasAdvised {
		h.advised = now
	}
	h.serving = r.pair
	return isNew
}

// needsCertificate reports whether the cluster has none, or one that should be replaced.
func (h *host) needsCertificate(now time.Time) bool {
	return h.record == nil || h.record.pair == nil || h.record.Generation != h.generation ||
		!now.Before(findLastThird(h.record.pair)) || h.isAdvised(now)
}

func findLastThird(c *tls.Certificate) time.Time { return c.Leaf.NotAfter.Add(-getLifetime(c) / 3) }

// advisedPause keeps a CA that always advises a renewal from using up its own rate limit.
const advisedPause = time.Hour

// isAdvised reports whether the CA wants the certificate replaced early, as it does for one that it
// has revoked.
func (h *host) isAdvised(now time.Time) bool {
	if h.record == nil || h.record.pair == nil || h.advice.end.IsZero() ||
		!h.advice.end.Before(findLastThird(h.record.pair)) || now.Sub(h.advised) < advisedPause {
		return false
	}

	// The age that this process has seen counts, if its clock says more. CAs backdate by an hour.
	if age := now.Sub(h.renewed); !h.renewed.IsZero() &&
		h.record.pair.Leaf.NotBefore.Add(age+time.Hour).Before(h.advice.at) {
		return false
	}
	return !now.Before(h.advice.at)
}

// isDue reports whether to order now.
func (h *host) isDue(now time.Time) bool {
	if h.record == nil || !h.needsCertificate(now) {
		return false
	}

	// To a clock that is far ahead, each new certificate looks old. Without this rule, that process
	// would order until the CA's rate limit stops the whole cluster.
	if pair := h.record.pair; pair != nil && now.Sub(h.renewed) < getLifetime(pair)/3 &&
		h.record.Generation == h.generation && !h.isAdvised(now) {
		return false
	}
	return h.record.Failure == nil || now.Sub(h.changed) >= h.record.getPause(h.sign)
}

// isUnreached reports whether the CA has not found the cluster under the name, and no probe since.
func (h *host) isUnreached() bool {
	return h.record != nil && h.record.Failure != nil &&
		h.record.Failure.Cause == causeChallenge && h.sign != signProbe
}

// visitPause is the time after a failure in which a visitor is no sign that DNS has changed. It is
// more likely the operator, who checks the deployment.
const visitPause = 10 * time.Second

// noteVisitor notes a handshake for a name without a certificate.
func (h *host) noteVisitor(now time.Time) {
	if h.isUnreached() && now.Sub(h.changed) >= visitPause {
		h.sign = signVisitor
	}
}

// noteDeployment ends a pause, if an attempt costs none of the failures that the CA allows.
func (h *host) noteDeployment() {
	if r := h.record; r != nil && r.Failure != nil && r.Failure.Wait == 0 &&
		(r.Failure.Cause == causeDown || r.Failure.Cause == causeLimit) {
		h.changed = time.Time{}
	}
}

// isAwaited reports whether the first certificate may arrive at any moment.
func (h *host) isAwaited(now time.Time) bool {
	return h.serving == nil && (h.record == nil || h.record.Failure == nil ||
		h.sign != noSign && h.isDue(now))
}

func (h *host) countFailures() int {
	if h.record.Failure == nil {
		return 0
	}
	return h.record.Failure.Count
}
