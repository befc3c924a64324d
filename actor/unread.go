package actor

import (
	"context"

	"github.com/ringfence/ringfence/actor/codec"
	"github.com/ringfence/ringfence/actor/internal/private"
)

// own lets the entries report to s when they are decoded.
func (s *Storage) own(entries []Entry) []Entry {
	for i := range entries {
		e := &entries[i]
		(*private.Value)(&e.Value).ReportTo(&s.reads, e.Key)
	}
	return entries
}

// keepUnread returns encoded, the encoding of value, with the fields under key that were not read.
func (s *Storage) keepUnread(ctx context.Context, key string, value any,
	encoded []byte) ([]byte, error) {
	partial := s.reads.PartialTypes(key)
	if len(partial) == 0 {
		return encoded, nil
	}
	stored, found, err := s.backend().Get(ctx, key)
	if err != nil || !found {
		return encoded, err
	}

	b, err := codec.Rewrite(stored, encoded, value, partial)
	if err != nil {
		return nil, inEvent(CodeBadArgument, "cannot rewrite storage key %.100q without losing "+
			"stored fields that a %T lacks: %v; add the fields to the type, or Delete the key "+
			"first to drop them", key, value, err).WithCause(err)
	}
	return b, nil
}

// attachmentKey stands for the attachment in private.Reads.
func (s *Socket) attachmentKey() string { return "\x00socket " + s.backend().ID() }

// keepUnread is Storage.keepUnread for an attachment.
func (s *Socket) keepUnread(old []byte, value any, encoded []byte) ([]byte, error) {
	reads := &s.backend().Storage().reads
	if old == nil || !reads.AnyPartial() {
		return encoded, nil
	}

	b, err := codec.Rewrite(old, encoded, value, reads.PartialTypes(s.attachmentKey()))
	if err != nil {
		return nil, inEvent(CodeBadArgument, "cannot rewrite the attachment without losing "+
			"fields that a %T lacks: %v; add the fields to the type, or set the attachment to "+
			"nil first to drop them", value, err).WithCause(err)
	}
	return b, nil
}
