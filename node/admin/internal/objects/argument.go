package objects

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/ringfence/ringfence/actor/hosting"
)

// RequestArgument names the request whose body is an Argument.
const RequestArgument = "argument"

// Argument is a request to check the argument of a call that a user typed.
type Argument struct {
	Class, Method string
	JSON          json.RawMessage
}

// answerArgument responds with the reason why the argument is invalid. The response is empty if the
// argument is valid, or if the method is unknown and the call will fail anyway.
func (s *Service) answerArgument(_ context.Context, body []byte) ([]byte, error) {
	var q Argument
	if err := json.Unmarshal(body, &q); err != nil {
		return nil, errors.New("the request has no argument")
	}
	if why := s.checkArgument(&q); why != "" {
		return []byte(why), nil
	}
	return nil, nil
}

func (s *Service) checkArgument(q *Argument) string {
	for _, c := range s.cfg.Classes {
		if c.Name() != q.Class {
			continue
		}
		if m, ok := hosting.ClassOf(c).Method(q.Method); ok {
			if err := m.CheckJSON(q.JSON); err != nil {
				return fmt.Sprintf("method %s of class %s cannot read its argument of type %v: %v",
					q.Method, q.Class, m.Arg, err)
			}
		}
	}
	return ""
}
