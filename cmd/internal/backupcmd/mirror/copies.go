package mirror

import (
	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/store/shard"
)

// isHeldCopy reports whether an object is a copy from rewind --as that nobody has resumed. The
// file omits it, or a sum over its class would count its source twice.
func (s *state) isHeldCopy(id actor.ID) (bool, error) {
	b, ok, err := s.Get(shard.HoldKey(id.Class, id.Key))
	return ok && shard.DecodeHold(b).Copy, err
}

// noteHeldCopies notes the held copies once in each process, because a file of 0.7.0 contains
// them.
func (s *state) noteHeldCopies() error {
	if s.hasNotedCopies {
		return nil
	}

	start, end := shard.HoldRange()
	err := scan(s, shard.ObjectRange{Start: start, End: end}, func(key, value []byte) error {
		if class, object, ok := shard.ParseHoldKey(key); ok && shard.DecodeHold(value).Copy {
			s.note(actor.ID{Class: class, Key: object}, touchRow|touchMessages, nil)
		}
		return nil
	})
	s.hasNotedCopies = err == nil
	return err
}
