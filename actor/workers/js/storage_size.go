package js

import (
	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/actor/workers/js/engine"
	"github.com/ringfence/ringfence/actor/workers/program"
)

// keySize is the bytes of an object's keys and values, for sql.databaseSize. The first read in an
// activation measures them. From then on, each write looks up what it replaces. Whatever else drops
// or changes keys also ends the activation.
type keySize struct {
	isTracked  bool
	isMeasured bool
	base       int // the size is base + growth
	growth     int
}

func entrySize(e actor.Entry) int { return len(e.Key) + len(hosting.SharedBytes(e.Value)) }

func (k *keySize) add(bytes int) { k.growth += bytes }

// rollBack undoes the writes since k was before. A base that was measured meanwhile stays if all
// those writes were tracked, or each refused transaction of a full object would measure it again.
func (k *keySize) rollBack(before keySize) {
	k.growth = before.growth
	k.isMeasured = k.isMeasured && before.isTracked
}

// trackedSize returns the size of a stored entry, or 0 if there is none or the size is not tracked.
func (s *step) trackedSize(key string) (int, error) {
	o := s.in.object
	if !o.keySize.isTracked {
		return 0, nil
	}

	raw, ok, err := o.host.Get(s.ctx, key)
	if !ok {
		return 0, err
	}
	return len(key) + len(raw), nil
}

func (s *step) keyBytes(engine.Args) (any, error) {
	k := &s.in.object.keySize
	if !k.isMeasured {
		size, err := s.measureKeys()
		if err != nil {
			return nil, err
		}
		k.isTracked, k.isMeasured = true, true
		k.base = size - k.growth
	}
	return k.base + k.growth, nil
}

func (s *step) measureKeys() (size int, err error) {
	const pageBytes = 1 << 20
	var o actor.ListOptions
	for more := true; more && err == nil; {
		if err := s.in.iso.vm.Check(); err != nil {
			return 0, err
		}

		var entries []actor.Entry
		entries, more, err = s.in.object.host.List(s.ctx, o, pageBytes)
		for _, e := range entries {
			if e.Key != program.AlarmChainKey { // its writes are not tracked
				size += entrySize(e)
			}
		}
		if more {
			o.Start = entries[len(entries)-1].Key + "\x00"
		}
	}
	return size, err
}
