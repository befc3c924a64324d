package purge

import (
	"context"
	"errors"
	"reflect"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/transport"
)

// Request is the name of the request that Relay.Answer takes.
const Request = "workers.deletions"

// maxText bounds the strings of a deletion together.
const maxText = 512

// message is a request or a response, in msgpack under the names in the tags.
type message struct {
	Deletions []deletion `json:"deletions,omitempty"`
	// Cursor asks for the deletions after it. A response has the one for the next request.
	Cursor *cursor `json:"cursor,omitempty"`
	// Gateway asks the node to push the Deletions to all others, and to list the Members.
	Gateway bool     `json:"gateway,omitempty"`
	Members []string `json:"members,omitempty"`
}

// cursor is a place in the journal of one Relay.
type cursor struct {
	Relay string `json:"relay"`
	After uint64 `json:"after"`
}

func decode(b []byte) (m message, _ error) {
	if err := transport.ValidateFor(reflect.TypeFor[message](), false, b); err != nil {
		return m, err
	}
	if err := actor.Unmarshal(b, &m); err != nil {
		return m, err
	}

	for _, d := range m.Deletions {
		if len(d.Worker)+len(d.Key)+len(d.Origin) > maxText {
			return m, errors.New("a deletion is too long")
		}
	}
	return m, nil
}

func send(ctx context.Context, s ops.Sender, to string, m message,
	timeout time.Duration) (message, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()

	body, _ := actor.Marshal(&m) // it has no value that could fail
	b, err := s.Request(ctx, to, Request, body)
	if err != nil {
		return message{}, err
	}
	return decode(b)
}
