package tcp

import (
	"errors"
	"maps"
	"net"

	"github.com/ringfence/ringfence/transport"
)

// ErrAnswered is the error of a Security that has answered a connection itself. The server only
// closes it.
var ErrAnswered = errors.New("tcp: the connection has been answered")

// checkPeer asks ServerConfig.Admit about the peer of raw, and remembers it for Disconnect. Members
// always have access, or a wrong list could never be corrected.
func (s *Server) checkPeer(raw net.Conn, who Principal) *transport.Refused {
	if s.cfg.Admit == nil || who.Role == "" || who.Role == RoleNode {
		return nil
	}
	if err := s.cfg.Admit(who); err != nil {
		return &transport.Refused{Code: transport.CodeOf(err), Text: err.Error()}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.peers[raw] = who
	return nil
}

// Disconnect closes the connections of the peers that ServerConfig.Admit has accepted, and for
// which refuse now returns true.
func (s *Server) Disconnect(refuse func(Principal) bool) {
	s.mu.Lock()
	peers := maps.Clone(s.peers)
	s.mu.Unlock()
	refused := map[Principal]bool{}
	for raw, who := range peers {
		if _, asked := refused[who]; !asked {
			refused[who] = refuse(who)
		}
		if refused[who] {
			_ = raw.Close() // its goroutine notices
		}
	}
}
