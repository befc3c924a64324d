package tcp

import (
	"time"

	"github.com/ringfence/ringfence/ring"
)

// A client that loses a connection opens another with the same ID (Hello.Boot). The server closes
// the old connection before it accepts the new one. Otherwise calls still in flight on the old one
// could run after later calls. A client gives its concurrent connections different IDs, and earlier
// versions send none. Connections from nodes are never replaced: a node opens many at once, all
// with its boot ID.

// replaceTime is how long a new connection waits for the old one's reader to stop.
const replaceTime = time.Second

// replace ends the connection for calls with the given ID, if there is one. It reports whether no
// more of its calls can arrive.
func (s *Server) replace(id ring.BootID) bool {
	s.mu.Lock()
	old := s.clients[id]
	s.mu.Unlock()
	if old == nil {
		return true
	}
	old.Close()
	select {
	case <-old.readOver:
		return true
	case <-time.After(replaceTime):
		return false
	}
}
