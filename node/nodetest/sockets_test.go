package nodetest_test

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/node/nodetest"
	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/transport"
	"github.com/ringfence/ringfence/transport/client"
	"github.com/ringfence/ringfence/transport/gateway"
	"github.com/ringfence/ringfence/transport/subscription"
)

var (
	pupils = flag.Int("nodetest.sockets", 40, "WebSockets that stay open in spite of faults")
	terms  = flag.Int("nodetest.rounds", slowtest.Pick(2, 6),
		"how often objects move, and nodes stop or die")
)

// school answers each pupil's number n with n, once it is stored that the pupil has said it.
type school struct{ s *actor.State }

func newSchool(_ context.Context, s *actor.State) (*school, error) { return &school{s}, nil }

func schools() actor.Class { return actor.Define("School", newSchool) }

// Accept tells a pupil what he has said last.
func (c *school) Accept(ctx context.Context, s *actor.Socket, r *actor.SocketRequest) error {
	return errors.Join(s.SetAttachment(ctx, r.Path), c.remind(ctx, s))
}

func (c *school) remind(ctx context.Context, s *actor.Socket) error {
	var name string
	_, err := s.Attachment(&name)
	n, _, err2 := actor.Get[int](ctx, c.s.Storage(), name)
	return errors.Join(err, err2, s.Send(ctx, actor.Message{Text: fmt.Sprint(n)}))
}

func (c *school) Message(ctx context.Context, s *actor.Socket, m actor.Message) error {
	var name string
	if _, err := s.Attachment(&name); err != nil || name == "" {
		return s.Send(ctx, actor.Message{Text: fmt.Sprint("no name ", err)})
	}
	n, _, err := actor.Get[int](ctx, c.s.Storage(), name)
	if err != nil {
		return err
	}
	if m.Text != fmt.Sprint(n+1) {
		return s.Send(ctx, actor.Message{Text: fmt.Sprintf("%s after %d", m.Text, n)})
	}
	return errors.Join(c.s.Storage().Put(ctx, name, n+1), s.Send(ctx, m))
}

// Closed counts the pupils who have left.
func (c *school) Closed(ctx context.Context, s *actor.Socket, r actor.CloseReason) error {
	n, _, err := actor.Get[int](ctx, c.s.Storage(), "left")
	return errors.Join(err, c.s.Storage().Put(ctx, "left", n+1))
}

var resumed atomic.Int64 // sockets that may have missed answers

func (c *school) Resumed(ctx context.Context, s *actor.Socket) error {
	resumed.Add(1)
	return c.remind(ctx, s)
}

// Present returns how many pupils are there.
func (c *school) Present(ctx context.Context) (int, error) {
	all, err := c.s.Sockets(ctx, "")
	return len(all), err
}

func (c *school) Left(ctx context.Context) (int, error) {
	n, _, err := actor.Get[int](ctx, c.s.Storage(), "left")
	return n, err
}

// pupil says 1, 2, 3, … and waits for each answer.
type pupil struct {
	t            *testing.T
	school, name string
	socket       *gateway.Socket
	answers      chan string
	said         int
}

func enrol(t *testing.T, g *gateway.Gateway, school, name string) *pupil {
	p := &pupil{t: t, school: school, name: name}
	if !p.enter(g) {
		return nil
	}
	return p
}

// enter opens a socket. Nobody knows whether the last message of an earlier one has arrived, so the
// school says it.
func (p *pupil) enter(g *gateway.Gateway) bool {
	answers := make(chan string, 1000)
	var err error
	for { // as a browser does
		p.socket, err = g.Open(p.t.Context(), actor.ID{Class: "School", Key: p.school},
			subscription.Open{Path: p.name},
			func(a *subscription.Action) {
				if a.Kind == transport.SocketClose {
					answers <- "closed"
					return
				}
				answers <- string(a.Data)
			})
		if e, ok := errors.AsType[*actor.Error](err); !ok || e.Outcome == actor.Ran {
			break
		}
		time.Sleep(time.Second)
	}
	if err != nil {
		p.t.Errorf("%s: %v", p.name, err)
		return false
	}
	p.answers = answers
	said, err := strconv.Atoi(<-answers)
	if err != nil || said != p.said && said != p.said-1 {
		p.t.Errorf("%s has said %d, and the school knows %d, %v", p.name, p.said, said, err)
		return false
	}
	p.said = said
	return true
}

// hear waits for the answer n. After a loss, the school may repeat older ones.
func (p *pupil) hear(n int) bool {
	for {
		select {
		case a := <-p.answers:
			got, err := strconv.Atoi(a)
			if err != nil || got > n {
				p.t.Errorf("%s heard %q and waits for %d", p.name, a, n)
				return false
			}
			if got == n {
				return true
			}
		case <-time.After(30 * time.Second):
			p.t.Errorf("%s waits for the answer %d", p.name, n)
			return false
		}
	}
}

// speak returns false when the socket must be closed.
func (p *pupil) speak() bool {
	p.said++
	if code, text := p.socket.Message(false, []byte(fmt.Sprint(p.said))); code != 0 {
		if code != 1012 {
			p.t.Errorf("%s: the socket is closed with %d %s", p.name, code, text)
		}
		return false
	}
	return p.hear(p.said)
}

// inSchool runs fault while pupils speak. Every second one is quiet meanwhile. It returns how many
// sockets of each kind were closed.
func inSchool(t *testing.T, c *nodetest.Cluster, fault func()) (loud, quiet, said int64) {
	var wg sync.WaitGroup
	var lost [2]atomic.Int64
	var all atomic.Int64
	var silence atomic.Bool
	stop := make(chan struct{})
	g := gateway.New(c.Client())
	pause := time.Duration(*pupils) * time.Millisecond / 4 // virtual, as all times here
	for i := range *pupils {
		wg.Go(func() {
			p := enrol(t, g, fmt.Sprint("s", i%8), fmt.Sprint("p", i))
			for p != nil {
				select {
				case <-stop:
					p.socket.Closed(1001, "")
					return
				default:
				}
				if i%2 == 1 && silence.Load() {
					time.Sleep(pause)
					continue
				}
				if p.speak() {
					all.Add(1)
					time.Sleep(pause)
					continue
				}
				lost[i%2].Add(1)
				p.socket.Closed(1012, "")
				if !p.enter(g) {
					return
				}
			}
		})
	}
	time.Sleep(time.Second)
	silence.Store(true)
	time.Sleep(time.Second)
	fault()
	silence.Store(false)
	time.Sleep(time.Second)
	close(stop)
	wg.Wait()
	return lost[0].Load(), lost[1].Load(), all.Load()
}

// TestSocketsOutliveUpdates: planned changes close no socket, and lose and repeat no message.
func TestSocketsOutliveUpdates(t *testing.T) {
	virtual(t, func(t *testing.T) {
		c := nodetest.Start(t, 3, schools())
		before := resumed.Load()
		loud, quiet, said := inSchool(t, c, func() {
			for round := range *terms {
				for i := range 8 {
					c.Move("School", fmt.Sprint("s", i))
				}
				c.Update(round%c.Len(), schools())
			}
		})
		if loud+quiet > 0 || said < 1000 {
			t.Errorf("%d messages; %d sockets were closed", said, loud+quiet)
		}
		if n := resumed.Load() - before; n > 0 {
			t.Errorf("%d times, a socket was resumed after a planned change", n)
		}
		t.Logf("%d messages; no socket was closed", said)
	})
}

// TestSocketsOutliveDeaths: when nodes die, only sockets with a message under way are closed.
func TestSocketsOutliveDeaths(t *testing.T) {
	slowtest.Only(t)
	virtual(t, func(t *testing.T) {
		c := nodetest.Start(t, 3, schools())
		loud, quiet, said := inSchool(t, c, func() {
			for round := range *terms {
				c.Kill(round % c.Len())
				time.Sleep(2 * time.Second)
				c.Restart(round % c.Len())
			}
		})
		if quiet > 0 || said < 1000 {
			t.Errorf("%d messages; %d quiet sockets were closed", said, quiet)
		}
		t.Logf("%d messages; %d times, a socket with a message under way was closed", said, loud)
	})
}

// otherGateway returns a gateway on a machine of its own, with this latency to each node.
func otherGateway(t *testing.T, c *nodetest.Cluster, latency time.Duration) (*gateway.Gateway,
	*client.Client) {
	t.Helper()
	host, err := c.Network().Host("10.0.2.1")
	if err != nil {
		t.Fatal(err)
	}
	for i := range c.Len() {
		c.Network().Delay(host, c.Host(i), latency, latency)
	}
	cl, err := client.Dial(t.Context(), []string{"10.0.0.1:7420"}, &client.Options{Net: host.Dial})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { cl.Close() })
	return gateway.New(cl), cl
}

// TestSubscribeAtAStoppingNode: a gateway follows its object to a node that stops just then. The
// node must answer it. Otherwise the gateway cannot tell the stop from a death, and resumes.
func TestSubscribeAtAStoppingNode(t *testing.T) {
	slowtest.Only(t)
	virtual(t, func(t *testing.T) {
		c := nodetest.Start(t, 3, schools())
		g, _ := otherGateway(t, c, 30*time.Millisecond)
		var class []*pupil
		for i := range 16 { // so the gateway has a connection to each node
			class = append(class, enrol(t, g, fmt.Sprint("s", i), "p"))
		}
		before := resumed.Load()
		for round := range 6 {
			var next int
			for i := range 8 {
				next = c.Move("School", fmt.Sprint("s", i))
			}
			c.Update(next, schools())
			for _, p := range class {
				if p == nil || !p.speak() {
					t.Fatalf("round %d: a socket is closed", round)
				}
			}
		}
		if n := resumed.Load() - before; n > 0 {
			t.Errorf("%d times, a socket was resumed after a planned change", n)
		}
	})
}

// TestStopOfTheOnlyNode: the node waits until the gateway has all messages, and no longer.
func TestStopOfTheOnlyNode(t *testing.T) {
	virtual(t, func(t *testing.T) {
		c := nodetest.Start(t, 1, schools())
		g, _ := otherGateway(t, c, 30*time.Millisecond)
		var class []*pupil
		for i := range 100 {
			class = append(class, enrol(t, g, fmt.Sprint("s", i), "p"))
		}
		if t.Failed() {
			return
		}
		class[0].socket.Closed(1001, "")
		before, began := resumed.Load(), time.Now()
		c.Stop(0)
		if took := time.Since(began); took > time.Second/2 { // virtual
			t.Errorf("the stop took %v", took)
		}
		c.Restart(0)
		for _, p := range class[1:] {
			if !p.speak() {
				t.Fatalf("the socket of %s is closed", p.school)
			}
		}
		if n := resumed.Load() - before; n > 0 {
			t.Errorf("%d sockets were resumed", n)
		}
	})
}

// slowSchool takes a millisecond for each new pupil. Else all would be in before any time passes.
type slowSchool struct{ school }

func (c *slowSchool) Accept(ctx context.Context, s *actor.Socket, r *actor.SocketRequest) error {
	time.Sleep(time.Millisecond) // virtual
	return c.school.Accept(ctx, s, r)
}

// TestFloodOfConnects: those who talk to an object hardly notice when many others connect to it.
func TestFloodOfConnects(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	virtual(t, func(t *testing.T) {
		c := nodetest.Start(t, 1, actor.Define("School",
			func(_ context.Context, s *actor.State) (*slowSchool, error) {
				return &slowSchool{school{s}}, nil
			}))
		p := enrol(t, gateway.New(c.Client()), "s", "p")
		crowd, _ := otherGateway(t, c, 0)
		const many = 2000
		var in atomic.Int64
		for i := range many {
			go func() {
				enrol(t, crowd, "s", fmt.Sprint("q", i))
				in.Add(1)
			}()
		}
		var longest time.Duration
		for began := time.Now(); in.Load() < many && p.speak(); began = time.Now() {
			longest = max(longest, time.Since(began))
		}
		if in.Load() < many || longest > many/4*time.Millisecond {
			t.Errorf("a message has waited %v, while %d sockets were opened", longest, in.Load())
		}
	})
}

// TestDeathOfAGateway: within 4 s the objects know that its sockets are closed, also if their
// shards move meanwhile.
func TestDeathOfAGateway(t *testing.T) {
	t.Parallel()
	virtual(t, func(t *testing.T) {
		c := nodetest.Start(t, 3, schools())
		g, doomed := otherGateway(t, c, 0)
		for i := range 20 {
			enrol(t, g, fmt.Sprint("s", i%4), fmt.Sprint("p", i))
		}
		doomed.Close()
		for i := range 2 {
			c.Move("School", fmt.Sprint("s", i))
		}
		time.Sleep(4 * time.Second)
		for i := range 4 {
			ref := c.Client().Object("School", fmt.Sprint("s", i))
			left, err := actor.Call[int](t.Context(), ref, "Left", nil)
			present, err2 := actor.Call[int](t.Context(), ref, "Present", nil)
			if left != 5 || present != 0 || err != nil || err2 != nil {
				t.Errorf("school %d: %d pupils have left, %d are there, %v, %v", i, left, present,
					err, err2)
			}
		}
	})
}
