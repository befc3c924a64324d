package actor

import (
	"github.com/ringfence/ringfence/actor/internal/seam/core"
)

type workBackend = core.Work[ID, Scheduled]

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
