package actor

import "context"

// SetIndex sets this object's entry in an index of its class. Like Put, it is part of the event's
// batch. by sorts the entry: a string of at most 1 KiB, an integer or a time.Time. nil removes the
// entry. value, of at most 1 KiB, is returned with it. An object may be in 16 indexes. DeleteAll
// removes its entries. [State.Find] and a client's Find read them.
func (s *Storage) SetIndex(ctx context.Context, index string, by, value any) error {
	raw, err := encodeOptional(value)
	if err != nil {
		return inEvent(CodeBadArgument, "cannot set the entry in the index %.80q: the value "+
			"cannot be "+
			"encoded: %v", index, err).WithCause(err)
	}
	return s.backend().SetIndex(ctx, index, by, raw)
}
