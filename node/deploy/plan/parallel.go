package plan

import (
	"errors"
	"slices"
	"time"
)

// A switch ends all other announcements. Their senders announce again, one after the other, unless
// the Worker has changed in a way that they would undo.

// turnTime is how long an announcement keeps a Change with Waits from being announced. Its sender
// may have died, or may need longer. An announcement then stays for maxPending times as long, which
// is more than its sender waits for slow processes.
const turnTime = 10 * time.Second

// ErrQueued is the error for a Change with Waits while it is another's turn.
var ErrQueued = errors.New("other deployments are in progress; try again")

// isBusy reports whether a recent announcement is pending. Without turns, more than maxPending
// senders could end each other's announcements forever.
func (t *Table) isBusy(now int64) bool {
	return slices.ContainsFunc(t.Pending, func(p *Pending) bool {
		age := time.Duration(now-p.Expires)*time.Millisecond + PendingTime
		return age.Abs() < turnTime // an earlier owner's clock may have been ahead
	})
}

// ErrChanged is the error for a deployment that would undo a concurrent one of the same Worker.
var ErrChanged = errors.New("another deployment came first, and changed the same Worker; look at " +
	"the deployments, and try again")

// CheckUnchanged reports whether an overtaken deployment may be announced again in t. first is the
// Worker of its first announcement.
//
// Secrets belong to no version, so their changes go with all others but an undeploy. Of two changes
// of the code only one may succeed, unless they agree: the slower one may well be the older one.
func (t *Table) CheckUnchanged(first *Worker) error {
	if len(first.History) == 0 {
		return ErrChanged
	}
	own, now := first.History[len(first.History)-1], t.Workers[first.Name]
	existed := len(first.History) > 1 || own.Kind == KindUndeploy
	if now == nil || len(now.History) == 0 {
		if existed {
			return ErrChanged
		}
		return nil
	}
	// The history begins too late if the Worker was removed meanwhile, or if it has lost entries.
	isFull := len(now.History) == MaxVersions
	if now.History[0].Number >= own.Number && (isFull && !own.isSecret() || !isFull && existed) {
		return ErrChanged
	}
	for _, other := range now.History {
		switch {
		case other.Number < own.Number, own.isSecret():
		case other.isSecret() && own.Kind != KindUndeploy:
		case own.Kind == KindDeploy && other.Split == own.Split:
		default:
			return ErrChanged
		}
	}
	return nil
}

func (d Deployment) isSecret() bool {
	return d.Kind == KindPutSecret || d.Kind == KindDeleteSecret || d.Kind == KindBulkSecrets
}
