package host

import (
	"cmp"
	"errors"
	"math/rand/v2"
	"slices"

	"github.com/ringfence/ringfence/actor/host/internal/contents"
	"github.com/ringfence/ringfence/actor/host/internal/ledger"
	"github.com/ringfence/ringfence/actor/host/internal/ticket"
	"github.com/ringfence/ringfence/actor/host/post"
	"github.com/ringfence/ringfence/store/shard"
)

// planContents returns the writes that decide plans for the object of r. It refuses an object with
// an unknown record. This owner writes none, so the applied state has them all.
func (r *run) planContents(
	decide func(*contents.Object) ([]shard.Write, error)) ([]shard.Write, error) {
	s, b, id := r.s, instanceOf(r.a), r.Object
	unfinished, errImports := s.unfinished.load(s.lease)
	versions, errVersions := s.versions.load(s.lease)
	alarm, hasAlarm, err := b.alarm(r)
	err = cmp.Or(errImports, errVersions, err, shard.CheckRecords(s.lease, id.Class, id.Key))
	if err != nil {
		return nil, b.workFailed(err)
	}
	_, closed := s.closed.get(id) // a deletion also cancels a restore that is pending
	f := contents.Facts{Closed: closed, Waiting: b.waiting(), Uses: r.usesWork(),
		ClassVersion: versions[id.Class], Origin: s.work.office.Origin(), Now: nowMilli(),
		Nonce: rand.Uint64, CheckReply: new(ledger.Record).Decode, IsUpgraded: s.h.opts.isUpgraded(),
		ExpireKeys: r.keyTerms().Expire}
	if name, ok := unfinished[id]; ok && !shard.IsFold([]byte(name)) { // a facet may be folding
		f.Import, f.Importing = name, true
	}
	if index := s.h.findDerivedIndex(id.Class); index != nil {
		f.DerivedIndex = index.Name
	}
	if hasAlarm {
		f.Alarm = &alarm
	}
	ws, err := decide(&contents.Object{Work: r.work(), Applied: s.lease, Facts: f})
	return ws, b.workFailed(err)
}

// waiting returns how many messages of the object wait.
func (b *instance) waiting() int {
	b.s.mu.Lock()
	defer b.s.mu.Unlock()
	return b.s.work.office.Waiting(b.id())
}

// dropAtOnce is how many messages one batch removes in makeRoom. It fits with the longest names.
const dropAtOnce = 512

var errRoom = errors.New("the rest fits into the batch")

// makeRoom prepares the batch that deletes the object with its messages. Each of their keys has the
// object's name, so with a long one they do not fit. The newest then go first, in batches of their
// own. Otherwise such an object could never be deleted.
func (e *edit) makeRoom(r *run) error {
	s := r.s
	var buf acts
	s.mu.Lock()
	out := s.savePost(buf[:0], true) // the office no longer lists those that are done
	s.applyLocked(out)
	s.do(out)
	for instanceOf(r.a).waiting() > 0 {
		err := s.noteDurably(r.Object, func() ([]shard.Write, error) {
			size := lastRecordsBytes // for messages that fail meanwhile
			// To measure a larger outbox for each batch would take the square of its size.
			fits := s.work.office.Waiting(r.Object) <= post.MaxWaiting
			if fits {
				all := s.work.office.RemovalOfAll(r.Object)
				for _, w := range slices.Concat(e.plan.Writes, all) {
					size += shard.WriteSize(&w)
				}
			}
			ws := s.work.office.RemovalOfNewest(r.Object, dropAtOnce)
			if fits && size <= shard.MaxBatchBytes || len(ws) == 0 ||
				e.book.Judge(r.Object, e.Ticket, s.h.clock()) != ticket.Valid {
				return nil, errRoom
			}
			return ws, nil
		}, nil)
		if errors.Is(err, errRoom) {
			break
		} else if err != nil {
			return err
		}
	}
	return nil
}
