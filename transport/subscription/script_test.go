package subscription

import (
	"fmt"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/ring/util/script"
	"github.com/ringfence/ringfence/transport"
)

// stage is one gateway with sockets of one object, and the object's owners. The commands:
//
//	connect     the gateway connects to the owner, and subscribes
//	connect old the same, to the owner before
//	ask again   the same on another connection: there was no answer for too long
//	open        a socket is opened, and the object greets it
//	open late   the same, but the reply that says so stays on its way
//	reply       it arrives
//	say TEXT    the object sends a text to all open sockets
//	read        the gateway reads what the owner has sent; with a number, so many frames
//	break       the connection breaks, with all that is on its way
//	move        the shard goes to another owner, as planned
//	die         the owner dies, and another takes the shard over
//	die quietly the same, and the gateway does not notice
//	silence     the owner has not heard the gateway for 3 s
type stage struct {
	strings.Builder
	g          *Gateway
	owner, old *Owner
	record     []Listed
	way        []Frame // from the owner to the gateway
	late       uint64  // the socket whose reply is on its way
}

func (s *stage) put(format string, args ...any) { fmt.Fprintf(s, "  "+format+"\n", args...) }

func (s *stage) send(frames []Frame) { s.way = append(s.way, frames...) }

func (s *stage) do(command string) {
	name, arg, _ := strings.Cut(command, " ")
	switch name {
	case "connect", "ask":
		to := s.owner
		if name == "ask" {
			s.way = nil
		}
		if arg == "old" {
			to = s.old
		}
		m := s.g.Subscribe()
		s.put("gateway: subscribe, seen %d%s, %d sockets", m.Seen,
			map[bool]string{true: ", after a clean end"}[m.Clean], len(m.Sockets))
		s.send(to.Subscribe(s.g.Number(), m, nil))
	case "open":
		n := s.g.Add()
		if s.owner.Open(s.g.Number(), n) != OpenOK {
			s.put("owner: subscribe first")
			s.g.Forget(n)
			return
		}
		if record, changed := s.owner.Stored(s.g.Number(), true); changed {
			s.record = record
			s.owner.Store(s.g.Number(), true)
			s.put("owner: the record has the gateway")
		}
		accepted, _ := s.owner.Accepted(s.g.Number(), n)
		hello := Action{Kind: transport.SocketText, Sockets: []uint64{n}, Data: []byte("hello")}
		s.send(s.owner.Emit(s.g.Number(), []Action{hello, accepted}))
		s.late = n
		if arg == "" {
			s.opened()
		}
	case "reply":
		s.opened()
	case "say":
		var all []uint64
		s.owner.Each("", func(_ uint64, st *State) { all = append(all, st.Socket) })
		s.say(arg, all...)
	case "read":
		count := len(s.way)
		if arg != "" {
			_, _ = fmt.Sscan(arg, &count)
		}
		for ; count > 0 && len(s.way) > 0; count-- {
			f := s.way[0]
			s.way = s.way[1:]
			s.read(f)
		}
	case "break":
		s.g.Broken()
		s.put("%d frames are lost", len(s.way))
		s.way = nil
	case "move":
		s.old = s.owner
		s.send(s.owner.End(true, 0))
		s.owner = NewOwner(s.record)
	case "die":
		if arg == "" {
			s.g.Broken()
		}
		s.way, s.owner = nil, NewOwner(s.record)
	case "silence":
		for _, c := range s.owner.Silent(7) {
			s.put("owner: socket %d is closed with %d", c.Socket, c.Code)
			s.owner.Close(c.Subscription, c.Socket)
		}
		s.record, _ = s.owner.Stored(s.g.Number(), false)
		s.owner.Store(s.g.Number(), false)
		s.g.Broken()
		s.way = nil
	default:
		s.put("no such command")
	}
}

func (s *stage) say(text string, to ...uint64) {
	s.send(s.owner.Emit(s.g.Number(),
		[]Action{{Kind: transport.SocketText, Sockets: to, Data: []byte(text)}}))
}

func (s *stage) opened() {
	for _, d := range s.g.Opened(s.late, new(Changed)) {
		s.put("socket %d: %s", d.Socket, d.Data)
	}
}

func (s *stage) read(f Frame) {
	if f.End != nil {
		reason := map[transport.EndReason]string{transport.EndMoved: "the shard has moved",
			transport.EndGone: "you were gone"}
		s.put("owner: the end, %s%s", reason[f.End.Reason],
			map[bool]string{true: "; nothing is lost"}[f.End.Clean])
		for _, n := range s.g.End(f.End, s.g.Number()+1) {
			s.put("gateway: closes socket %d", n)
		}
		return
	}
	do, ok := s.g.Part(f.Part)
	switch {
	case f.Part.Number == 0:
		s.put("owner: subscribed%s",
			map[bool]string{true: "; earlier parts may be lost"}[f.Part.Lost])
	case !ok:
		s.put("owner: part %d; an earlier one is missing", f.Part.Number)
	case len(do) == 0:
		s.put("owner: part %d, which is ignored", f.Part.Number)
	default:
		s.put("owner: part %d", f.Part.Number)
	}
	for _, d := range do {
		s.put("socket %d: %s", d.Socket, d.Data)
	}
	for _, k := range s.g.sockets {
		if f.Part.Number == 0 && s.g.MustResume(k.Socket) {
			s.put("gateway: resumes socket %d", k.Socket)
			s.g.Resumed(k.Socket, new(Changed))
		}
	}
}

func TestScripts(t *testing.T) {
	script.Play(t, "testdata/*.txt", func(_ *testing.T, text string) string {
		s := &stage{g: NewGateway("Room", "lobby", 7, 100), owner: NewOwner(nil)}
		for line := range strings.Lines(text) {
			line = strings.TrimSuffix(line, "\n")
			if strings.HasPrefix(line, "  ") {
				continue
			}
			s.WriteString(line + "\n")
			if line != "" && line[0] != '#' {
				s.do(line)
			}
		}
		return s.String()
	})
}
