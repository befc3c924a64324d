package backup

import (
	"cmp"
	"context"
	"sync"
	"time"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/util/sleep"
	"github.com/ringfence/ringfence/store/backup"
)

// A node ends only for a file that it has read, and whose origin says that it replaces this very
// cluster. No error, delay or absence of files ends it: a bucket must never stop a healthy cluster.

const (
	// successorEvery is the time between two looks. It also bounds how long background work waits
	// for the first one.
	successorEvery = 10 * time.Second
	successorRetry = 500 * time.Millisecond // until the first look has succeeded
	tellTime       = time.Second
	checkTime      = 30 * time.Second // for reading the files that may make a claim void
	// awayAfter is the time without a look after which a node has been away from the bucket.
	awayAfter = 3 * successorEvery
	// challengeTime bounds the wait for the restore point that a successor has to see.
	challengeTime = 5 * time.Second
	// confirmTime is how long a node expects a new claim to be confirmed, and looks more often.
	confirmTime = 90 * time.Second
	confirmLook = 2 * time.Second
)

// Succession is what a node does about clusters that claim to replace its own.
type Succession struct {
	// IsOverruled reports whether an operator has told the node to ignore a successor.
	IsOverruled func(ring.ClusterID) bool
	// StandDown ends the node. It must not block.
	StandDown func(ring.ClusterID)
	// BeginWork lets background work begin. It may be called again.
	BeginWork func()
}

// successor is a cluster that claims to replace this one, as a member tells the others.
type successor struct {
	Cluster ring.ClusterID `msgpack:"cluster"`
	Sealed  bool           `msgpack:"sealed"`
}

// keepLooking is WatchSuccessors for a node that has not looked since some time.
func (b *Service) keepLooking(ctx context.Context, own ring.ClusterID, since time.Time,
	looked, beginWork func()) {
	patience := time.AfterFunc(successorEvery, beginWork)
	defer patience.Stop()

	ctx = backup.WithoutRetries(ctx)
	began := time.Now()
	w := watch{service: b, met: map[ring.ClusterID]time.Time{}, informed: since, isStarting: true,
		lookout: backup.Lookout{Bucket: b.cfg.Bucket, Source: own, ListTime: successorEvery,
			Wants: func(o backup.Origin) bool { return o.Replaces }}}
	for first := true; ; {
		next := time.Now().Add(successorEvery)
		if first || b.isOnWatch() {
			successors, err := w.look(ctx) // the writer reports a failing bucket
			for _, h := range successors {
				x := successor{h.Cluster, h.Sealed}
				if !b.accepts(x) {
					continue
				}

				patience.Stop() // work waits for the result
				holds, failed := w.check(ctx, h)
				if holds {
					b.tellSuccessor(ctx, x)
					b.cfg.Succession.StandDown(x.Cluster)
					return
				}
				err = cmp.Or(err, failed)
				if w.awaitsConfirmation(h.Cluster) {
					next = time.Now().Add(confirmLook)
				}
			}

			if ctx.Err() != nil {
				return
			}
			w.finish(err)
			looked()
			if first = err != nil && time.Since(began) < successorEvery; first {
				next = time.Now().Add(successorRetry)
			} else {
				beginWork()
			}
		} else {
			w.inform(time.Now())
		}
		if sleep.For(ctx, time.Until(next)) != nil {
			return
		}
	}
}

// isOnWatch reports whether this node has to look. A bucket charges for each listing, so the others
// rely on a writer that reaches both them and the bucket.
func (b *Service) isOnWatch() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.writer != nil || time.Since(b.taken) > successorEvery
}

// accepts decides whether a claim ends this node, and logs once why not.
func (b *Service) accepts(x successor) bool {
	var why string
	switch {
	case b.cfg.Succession.IsOverruled(x.Cluster):
		why = "--ignore-successor has named it; stop it, and move its directory out of the backup"
	case !x.Sealed && b.cfg.Bucket != nil && len(backup.KeysOf(b.cfg.Bucket).IDs()) > 0:
		why = "its files are not encrypted, so anyone with access to the bucket may have written them"
	default:
		return true
	}

	b.logIgnored(x.Cluster, why)
	return false
}

func (b *Service) logIgnored(c ring.ClusterID, why string) {
	if _, said := b.ignored.LoadOrStore(c, true); !said {
		b.cfg.Logger.Warn("another cluster claims to replace this one, and is ignored",
			"successor", c, "cause", why)
	}
}

// tellSuccessor tells the members that answer at once. The others will miss the writer, and look
// for themselves. It also confirms the claim: this node may have written a file since it returned,
// and they or a restore would take that for a sign that the cluster has continued.
func (b *Service) tellSuccessor(ctx context.Context, x successor) {
	ctx, cancel := context.WithTimeout(ctx, tellTime)
	defer cancel()
	var wg sync.WaitGroup
	defer wg.Wait()
	wg.Go(func() { _ = backup.Confirm(ctx, b.cfg.Bucket, x.Cluster) }) // or the successor will

	b.mu.Lock()
	c := b.cluster
	b.mu.Unlock()
	r := b.cfg.Ring()
	body, err := msgpack.Marshal(x)
	if c == nil || r == nil || err != nil {
		return
	}
	for _, m := range r.Members() {
		if m.ID != b.cfg.Node {
			wg.Go(func() { _, _ = c.Peers.AskOften(ctx, m.ID, requestReplaced, body) })
		}
	}
}

func (b *Service) answerReplaced(_ context.Context, _ Groups, x successor) (bool, error) {
	accepted := b.cfg.Succession.StandDown != nil && b.accepts(x)
	if accepted {
		b.cfg.Succession.StandDown(x.Cluster)
	}
	return accepted, nil
}
