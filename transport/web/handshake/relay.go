package handshake

import (
	"sync"

	"github.com/ringfence/ringfence/transport/subscription"
)

// maxEarly is how many bytes of messages a Relay keeps. Beyond it, the socket is closed.
const maxEarly = 64 << 20

// Relay implements the Attach of an End. It keeps what the End sends until then. It is safe for
// concurrent use.
type Relay struct {
	mu    sync.Mutex
	send  func(*subscription.Action)
	early []*subscription.Action
	bytes int
}

// Send passes an action on. It does not block.
func (r *Relay) Send(a *subscription.Action) {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case r.send != nil:
		r.send(a)
	case r.bytes <= maxEarly:
		if r.bytes += subscription.Size(a); r.bytes > maxEarly {
			a = &subscription.Action{Kind: subscription.CloseSocket, Code: 1013,
				Data: []byte("the messages were read too slowly")}
		}
		r.early = append(r.early, a)
	}
}

// Attach implements End.
func (r *Relay) Attach(send func(*subscription.Action)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, a := range r.early {
		send(a)
	}
	r.early = nil
	if r.bytes <= maxEarly { // else later messages would follow a gap
		r.send = send
	}
}
