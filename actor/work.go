package actor

import "context"

// workBackend is the part of a Backend for schedules, messages, expiry and indexes. It is not in
// Backend, which programs may implement. Times are in milliseconds since the epoch. Arguments and
// values are msgpack, or nil.
type workBackend interface {
	// Schedule takes either at, or spec and zone.
	Schedule(ctx context.Context, name string, at int64, spec, zone, method string,
		arg []byte) error
	Unschedule(ctx context.Context, name string) error
	Schedules(ctx context.Context) ([]Scheduled, error)
	SendMessage(ctx context.Context, to ID, method string, arg []byte, replyTo, tag string) error
	SetExpiry(ctx context.Context, at int64) error
	Expiry(ctx context.Context) (int64, error)
	SetIndex(ctx context.Context, index string, by any, value []byte) error
}

// work returns the workBackend. what is the operation that needs it.
func (s *Storage) work(what string) (workBackend, error) {
	if b, ok := s.b.(workBackend); ok {
		return b, nil
	}
	return nil, inEvent(CodeBadArgument, "%s: this host does not support it", what)
}

// encodeOptional encodes an argument or a value. nil has no bytes.
func encodeOptional(v any) ([]byte, error) {
	if v == nil {
		return nil, nil
	}
	return Marshal(v)
}
