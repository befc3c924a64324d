package store

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/cockroachdb/pebble/v2"
)

// pieceBytes is about how much data one compaction rewrites, if the disk has room for it.
const pieceBytes = 256 << 20

// Reclaim gives the space of deleted data back to the file system, until ctx ends. Pebble cleans up
// only when later writes push it to. Without Reclaim, an operator who deletes because the disk is
// filling would get nothing back. It also watches the free space: see Pressure. Close waits for a
// round, so end ctx first.
func (e *Engine) Reclaim(ctx context.Context) {
	ctx, cancel := context.WithCancel(ctx)
	var watcher sync.WaitGroup
	watcher.Go(func() { e.watchSpace(ctx) })
	defer watcher.Wait()
	defer cancel()
	var rested, warned time.Time
	p := newReclaimPlan()
	t := time.NewTicker(reclaimRound)
	defer t.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-t.C:
			p.hurried = false
		case <-e.space.reclaim:
			if time.Now().Before(rested) || !e.space.isTight() {
				continue
			}
			p.hurried = true
		}
		began := time.Now()
		p.pressure, p.busy = e.Pressure(), e.space.busy.Load()
		round, stop := context.WithCancel(ctx)
		if !p.isRacing() {
			e.space.interrupt.Store(&stop)
		}
		err := e.reclaim(round, p)
		e.space.interrupt.Store(nil)
		rested = time.Now().Add(p.rest(time.Since(began)))
		if round.Err() != nil {
			p.flushed, rested, err = journalSpan{}, time.Time{}, nil
		}
		stop()
		poke(e.space.measure)
		if ctx.Err() != nil || errors.Is(err, ErrClosed) {
			return
		}
		if err != nil {
			p.flushed = journalSpan{}
		}
		if err != nil && (!p.hurried || time.Since(warned) >= reclaimRound) {
			warned = time.Now()
			e.log.Warn("cannot give back the space of deleted data; retrying", "dir", e.dir,
				"error", err.Error())
		}
	}
}

// reclaim does one round.
func (e *Engine) reclaim(ctx context.Context, p *reclaimPlan) error {
	if !e.gate.enter() {
		return ErrClosed
	}
	defer e.gate.leave()
	old, idle := p.begin(e.journal.span().next)
	for room, more := e.Disk().planMove(), true; more && ctx.Err() == nil; {
		room, more = e.retire(old, room)
	}
	now := e.journal.span()
	if p.isRacing() {
		return e.dropJournal(ctx, now.first)
	}

	isDamaged := e.KnownDamage() != ""
	if e.space.discarded.Swap(false) || p.wasDamaged && !isDamaged {
		p.flushed = journalSpan{}
	}
	p.wasDamaged = isDamaged
	flush := p.flush(now, idle)
	if isDamaged { // a compaction would meet the damage, and fail in every round
		if !flush {
			return nil
		}
		return e.dropJournal(ctx, now.first)
	}

	if flush {
		// Without room for the logs, the state may still have some to give.
		if err := e.compactLogs(ctx, now.first); err != nil && !errors.Is(err, errNoRoom) {
			return err
		}
	}
	before, cuts, err := e.dataTables()
	if err != nil {
		return err
	}
	// Pebble may have freed part of a deletion before the first round.
	p.peak = max(p.peak, e.space.opened)
	e.space.opened = 0
	after := before
	if p.rewrite(before, flush || idle) {
		if before.layered {
			err = e.compactData(ctx, cuts)
		}
		// Even after a piece was left out: this may make room for it.
		if err := errors.Join(err, e.purgeBlobs(ctx)); err != nil {
			return err
		}
		if after, _, err = e.dataTables(); err != nil {
			return err
		}
	}
	// An fsync of a new WAL costs more than one of a reused WAL. So a node that is being written to
	// keeps its WALs, unless much was deleted.
	if flush && (idle || p.hurried || after.bytes+defaultMemTableBytes <= before.bytes) {
		return e.replaceWALs(ctx)
	}
	return nil
}

// dropJournal frees the journal's records before first, and the WALs, and waits for no compaction.
// Pebble deletes a table without one if a single deletion covers it all.
func (e *Engine) dropJournal(ctx context.Context, first uint64) error {
	err := dbOf(e).DeleteRange([]byte{spaceJournal}, appendRecordNumber(nil, first), pebble.NoSync)
	if err != nil {
		return err
	}
	return e.replaceWALs(ctx)
}

// flush writes the memtable to tables, and begins the next WAL.
func (e *Engine) flush(ctx context.Context) error {
	done, err := dbOf(e).AsyncFlush()
	if err != nil {
		return err
	}
	select {
	case <-done:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// compactLogs frees truncated entries, and the journal's records before first.
func (e *Engine) compactLogs(ctx context.Context, first uint64) error {
	if err := e.flush(ctx); err != nil {
		return err
	}
	// Compact includes its end, so the first key space after the logs must not be named.
	if err := dbOf(e).Compact(ctx, []byte{spaceLog}, lastKeyOf(spaceLog), false); err != nil {
		return err
	}
	return dbOf(e).Compact(ctx, []byte{spaceJournal}, appendRecordNumber(nil, first-1), false)
}

// lastKeyOf returns a key after all keys of a space with groups, and before the next space.
func lastKeyOf(space byte) []byte { return []byte{space, 0xff, 0xff, 0xff, 0xff, 0xff} }

// compactData compacts the shards' state, piece by piece. It leaves out a piece whose output might
// not fit, unless the disk is stuck: the estimate includes what is deleted.
func (e *Engine) compactData(ctx context.Context, cuts [][]byte) (skipped error) {
	from := []byte{spaceState}
	for _, to := range append(cuts, lastKeyOf(spaceState)) {
		if e.KnownDamage() != "" {
			break
		}
		size, err := dbOf(e).EstimateDiskUsage(from, to)
		if err != nil {
			return err
		}
		if d := e.Disk(); d.Total > 0 && d.Free < size && !e.isStuck() {
			skipped = fmt.Errorf("a compaction may need %d MB, and %d MB are free", size/1e6,
				d.Free/1e6)
		} else if err := dbOf(e).Compact(ctx, from, to, false); errors.Is(err, errNoRoom) {
			skipped = errNoRoom
		} else if err != nil {
			return err
		}
		from = to
	}
	return skipped
}

// isStuck reports whether the disk is short and at rest, so that only compactions can help it.
func (e *Engine) isStuck() bool { return e.Pressure() == PressureShort && !e.space.busy.Load() }

// dataTables describes the tables of the shards' state, with their values in blob files. cuts are
// keys that divide it into pieces.
func (e *Engine) dataTables() (d dataTables, cuts [][]byte, err error) {
	levels, err := dbOf(e).SSTables()
	if err != nil {
		return d, nil, err
	}
	from, to := []byte{spaceState}, lastKeyOf(spaceState)
	if d.bytes, err = dbOf(e).EstimateDiskUsage(from, to); err != nil {
		return d, nil, err
	}
	d.loose = e.measureBlobGarbage()
	d.bytes, d.garbage = d.bytes+d.loose, d.loose
	var state []stateTable
	piece, most := uint64(0), uint64(pieceBytes)
	if disk := e.Disk(); disk.Total > 0 {
		most = min(most, max(disk.Free/4, 1))
	}
	for level, tables := range levels {
		for _, t := range tables {
			if bytes.Compare(t.Largest.UserKey, from) <= 0 ||
				bytes.Compare(t.Smallest.UserKey, to) > 0 {
				continue
			}
			state = append(state, stateTable{&t, level, level == len(levels)-1})
			if level < len(levels)-1 {
				d.layered = true
				d.garbage += t.TableStats.PointDeletionsBytesEstimate +
					t.TableStats.RangeDeletionsBytesEstimate
				continue
			}
			if piece >= most {
				cuts, piece = append(cuts, t.Smallest.UserKey), 0
			}
			size := t.Size
			if len(t.GetBlobReferenceFiles()) > 0 {
				size, err = dbOf(e).EstimateDiskUsage(t.Smallest.UserKey, t.Largest.UserKey)
				if err != nil {
					return d, nil, err
				}
			}
			piece += size
		}
	}

	if e.Pressure() == PressureShort { // any garbage goes, and must not wait for a measurement
		return d, cuts, nil
	}
	share, err := measureDeletedShare(e, state)
	d.garbage = max(d.garbage, d.loose+uint64(share*float64(d.bytes-d.loose)))
	return d, cuts, err
}

// splitSpaces makes Pebble keep the shards' state in tables of its own. Otherwise a compaction of
// the logs, which always have garbage, would rewrite the large tables at both ends of the state.
func splitSpaces() pebble.SpanPolicyFunc {
	state := pebble.KeyRange{Start: []byte{spaceState}, End: []byte{spaceState + 1}}
	return pebble.MakeStaticSpanPolicyFunc(bytes.Compare, state, pebble.SpanPolicy{})
}
