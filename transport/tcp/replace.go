package tcp

import (
	"net"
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
// more of its calls can arrive. It ends no connection that arrived after the given number: a halted
// server finds a client's abandoned dials beside the present one, and reads them in any order.
func (s *Server) replace(id ring.BootID, number uint64) bool {
	s.mu.Lock()
	old := s.clients[id]
	s.mu.Unlock()
	if old == nil {
		return true
	}
	if old.number > number {
		return false
	}
	old.Close()
	select {
	case <-old.readOver:
		return true
	case <-time.After(replaceTime):
		return false
	}
}

func (s *Server) numberOf(nc net.Conn) uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.conns[nc]
}
