package subscription

import "testing"

// The reply to an event tells of the object's close too, in case the part is lost with its owner.
func TestCloseInReplyOutlivesOwner(t *testing.T) {
	_, g := subscribed(t)
	n := g.Add()
	g.Opened(n, &Changed{Version: 1, Dismissed: true})
	g.Broken()
	m := g.Subscribe()
	for _, f := range NewOwner([]Listed{{Number: 100}}).Subscribe(100, m, nil) {
		g.Part(f.Part)
	}
	if len(m.Sockets) > 0 || !g.Dismissed(n) || !g.MustResume(n) {
		t.Errorf("the next owner is told of %v; dismissed: %v; loss known: %v", m.Sockets,
			g.Dismissed(n), g.MustResume(n))
	}
}
