package host

import "time"

// janitor drops activations that have been idle for long, or that are too many.
//
// It rests while no object is in memory. Ticks only measure the age of activations, so none is
// missed. Without the rest, each second of virtual time would cost a test a wake-up.
func (h *Host) janitor() {
	defer close(h.done)
	tick := time.NewTicker(h.opts.Tick)
	defer tick.Stop()
	for {
		select {
		case <-h.stop:
			return
		case <-h.crowd:
			h.thin()
		case <-tick.C:
			h.ticked.Add(1)
			h.each((*ownedShard).tick)
			h.reportLong()
			h.thin()
			if h.rest() { // a ticker that nobody reads wakes nobody
				tick.Reset(h.opts.Tick)
			}
		}
	}
}

// rest waits while no object is in memory. It reports whether it has waited.
func (h *Host) rest() bool {
	select { // before the count, so that the signal of a later activation stays
	case <-h.activated:
		return false
	default:
	}
	objects := 0
	h.each(func(sh *ownedShard) {
		sh.mu.Lock()
		defer sh.mu.Unlock()
		objects += sh.t.Objects()
	})
	if objects > 0 {
		return false
	}
	select {
	case <-h.activated:
	case <-h.stop:
	}
	return true
}

// wakeJanitor ends the janitor's rest.
func (h *Host) wakeJanitor() {
	select {
	case h.activated <- struct{}{}:
	default:
	}
}

// thin evicts idle activations, the oldest of each shard in turn, until the number is within the
// limit or none can be evicted.
func (h *Host) thin() {
	for gone := true; gone && h.live.Load() > int64(h.opts.MaxActivations); {
		gone = false
		h.each(func(sh *ownedShard) {
			if h.live.Load() > int64(h.opts.MaxActivations) && sh.evict() {
				gone = true
			}
		})
	}
}
