package rawtcp

import (
	"io"
	"strings"
	"sync"
)

// ownGreeting begins what --lmtp says first.
const ownGreeting = "220 ringfence LMTP"

// greeting notes a server's first bytes.
type greeting struct {
	mu    sync.Mutex // a read holds it only until the greeting is known
	head  string
	ahead []byte // checkForeign has read it, and read has not returned it yet
}

func (g *greeting) isKnown() bool {
	return g.head == ownGreeting || !strings.HasPrefix(ownGreeting, g.head)
}

func (g *greeting) readHead(server io.Reader, p []byte) (int, error) {
	n, err := server.Read(p)
	g.head += string(p[:min(n, len(ownGreeting)-len(g.head))])
	return n, err
}

func (g *greeting) read(server io.Reader, p []byte) (int, error) {
	g.mu.Lock()
	if g.isKnown() && len(g.ahead) == 0 {
		g.mu.Unlock()
		return server.Read(p)
	}
	defer g.mu.Unlock()

	if len(g.ahead) == 0 {
		return g.readHead(server, p)
	}
	n := copy(p, g.ahead)
	g.ahead = g.ahead[n:]
	return n, nil
}

// checkForeign refuses --lmtp, where a socket could forge mail for any Worker. Other LMTP servers
// are allowed, so only the greeting tells. It waits for the greeting, since code need not read it.
func (g *greeting) checkForeign(server io.Reader) error {
	g.mu.Lock()
	defer g.mu.Unlock()

	for !g.isKnown() {
		line := make([]byte, 512)
		n, err := g.readHead(server, line)
		g.ahead = append(g.ahead, line[:n]...)
		if err != nil {
			return err
		}
	}
	if g.head == ownGreeting {
		return ErrOwnProtocol
	}
	return nil
}
