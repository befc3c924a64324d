package clustertest

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/coder/websocket"

	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/cmd/internal/shell/local"
	"github.com/ringfence/ringfence/transport/client"
)

// shop uses a cluster that runs testdata/upgrade.
type shop struct {
	t        *testing.T
	cl       *client.Client
	servers  string
	gateways []string      // their URLs
	sockets  []*roomSocket // each to the room of its number
	done     progress
}

// progress is what a shop has had acknowledged.
type progress struct {
	rounds int // each has flows, and a value in each store
	turns  int // each has a row in every ledger, and a message in every room
}

// shopObjects is how many objects of each kind the load uses: enough for each node to own some.
const shopObjects = 12

func openShop(t *testing.T, nodes []*cmdtest.Node) *shop {
	t.Helper()
	var servers []string
	for _, n := range nodes {
		servers = append(servers, n.Listen)
	}
	cl, err := client.Dial(t.Context(), servers, nil)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(cl.Close)
	showLogs(t, nodes)
	return &shop{t: t, cl: cl, servers: strings.Join(servers, ",")}
}

func (s *shop) run(binary, stdin string, args ...string) string {
	s.t.Helper()
	return runBinary(s.t, binary, stdin, append(args, "--server", s.servers)...)
}

func (s *shop) call(class, key, method string, arg, result any) {
	s.t.Helper()
	ctx, cancel := context.WithTimeout(s.t.Context(), time.Minute)
	defer cancel()
	if err := s.cl.Object(class, key).Call(ctx, method, arg, result); err != nil {
		s.t.Errorf("%s/%s %s: %v", class, key, method, err)
	}
}

func (s *shop) startGateway(binary string) {
	s.t.Helper()
	at, err := local.FreeAddrs(1)
	if err != nil {
		s.t.Fatal(err)
	}
	gateway := &cmdtest.Node{Binary: binary, Err: cmdtest.NewOutput(),
		Args: []string{"gateway", "--server", s.servers, "--workers", "--web", at[0].Listen}}
	gateway.Start(s.t)
	showLogs(s.t, []*cmdtest.Node{gateway})

	url := "http://" + at[0].Listen
	s.awaitPage(url+"/count/unused", "0")
	s.gateways = append(s.gateways, url)
}

// openSockets opens a socket to each room, at the gateways in turn. They must last to the end.
func (s *shop) openSockets() {
	for i := range shopObjects {
		url := fmt.Sprint(s.gateways[i%len(s.gateways)], "/socket/", i)
		socket, _, err := websocket.Dial(s.t.Context(), url, nil)
		if err != nil {
			s.t.Fatal(err)
		}
		s.t.Cleanup(func() { _ = socket.CloseNow() })
		r := &roomSocket{socket, make(chan string, 1)}
		go r.read(s.t.Context())
		s.sockets = append(s.sockets, r)
	}
}

// roomSocket reads all the time, because a gateway closes a socket that answers no pings.
type roomSocket struct {
	conn    *websocket.Conn
	answers chan string // the last one is the error
}

func (r *roomSocket) read(ctx context.Context) {
	for err := error(nil); err == nil; {
		var b []byte
		if _, b, err = r.conn.Read(ctx); err != nil {
			b = []byte(err.Error())
		}
		select {
		case r.answers <- string(b):
		case <-ctx.Done():
		}
	}
}

// ask returns the answer to a message, or the text of an error.
func (r *roomSocket) ask(ctx context.Context) string {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	if err := r.conn.Write(ctx, websocket.MessageText, []byte("hello")); err != nil {
		return err.Error()
	}

	select {
	case answer := <-r.answers:
		return answer
	case <-ctx.Done():
		return ctx.Err().Error()
	}
}

// runUnderLoad takes turns while change runs.
func (s *shop) runUnderLoad(change func()) {
	ctx, stop := context.WithCancel(s.t.Context())
	var load sync.WaitGroup
	defer load.Wait()
	defer stop()
	load.Go(func() {
		for s.takeTurn(); ctx.Err() == nil && !s.t.Failed(); {
			s.takeTurn()
		}
	})
	change()
}

// takeTurn adds a row to each ledger and a message to each room. Each must take effect once.
func (s *shop) takeTurn() {
	s.done.turns++
	for i, socket := range s.sockets {
		var rows int
		s.call("Ledger", strconv.Itoa(i), "Add", fmt.Sprint("tally-", i), &rows)
		if rows != s.done.turns {
			s.t.Errorf("ledger %d has %d rows after %d calls", i, rows, s.done.turns)
		}

		if answer := socket.ask(s.t.Context()); answer != strconv.Itoa(s.done.turns) {
			s.t.Errorf("room %d answers %q to message %d", i, answer, s.done.turns)
		}
	}
}

// beginRound writes to the stores, and starts flows that wait for a signal.
func (s *shop) beginRound() {
	round := s.done.rounds
	s.awaitPage(fmt.Sprint(s.gateways[round%len(s.gateways)], "/store/", round), "true")
	for i := range shopObjects {
		s.call("Order", fmt.Sprint(round, "-", i), "Start", "orders", nil)
	}
	s.awaitCounter("orders", (2*round+1)*shopObjects)
}

func (s *shop) endRound() {
	for i := range shopObjects {
		s.call("Order", fmt.Sprint(s.done.rounds, "-", i), "Signal",
			map[string]string{"Name": "paid", "Value": "yes"}, nil)
	}
	s.done.rounds++
	s.awaitCounter("orders", 2*s.done.rounds*shopObjects)
}

// check fails unless the cluster has exactly what was acknowledged.
func (s *shop) check() {
	s.t.Helper()
	s.awaitCounter("orders", 2*s.done.rounds*shopObjects)
	for i := range shopObjects {
		var rows int
		s.call("Ledger", strconv.Itoa(i), "Count", nil, &rows)
		if rows != s.done.turns {
			s.t.Errorf("ledger %d has %d rows, want %d", i, rows, s.done.turns)
		}
		s.awaitCounter(fmt.Sprint("tally-", i), s.done.turns)
	}

	for _, gateway := range s.gateways {
		for i := range shopObjects {
			s.awaitPage(fmt.Sprint(gateway, "/count/", i), strconv.Itoa(s.done.turns))
		}
		for round := range s.done.rounds {
			s.awaitPage(fmt.Sprint(gateway, "/stored/", round), "true")
		}
	}
}

func (s *shop) awaitCounter(key string, want int) {
	s.t.Helper()
	var got int
	awaitShop(s.t, fmt.Sprintf("Counter/%s is %d", key, want), func() bool {
		s.call("Counter", key, "Get", nil, &got)
		return got >= want || s.t.Failed()
	})
	if got != want || s.t.Failed() {
		s.t.Fatalf("Counter/%s is %d, want %d", key, got, want)
	}
}

func (s *shop) awaitPage(url, want string) {
	s.t.Helper()
	var body []byte
	defer func() {
		if string(body) != want {
			s.t.Logf("%s shows %.500q", url, body)
		}
	}()
	awaitShop(s.t, url+" shows "+want, func() bool {
		r, err := (&http.Client{Timeout: 20 * time.Second}).Get(url)
		if err != nil {
			return false
		}
		defer r.Body.Close()
		body, err = io.ReadAll(r.Body)
		return err == nil && string(body) == want
	})
}

// awaitShop waits for work that may first have to change its owner. After a restart, the ring may
// keep a shard from its node for 30 s, and by then the pause between two attempts is as long.
func awaitShop(t *testing.T, what string, cond func() bool) {
	t.Helper()
	cmdtest.EventuallyWithin(t, 3*time.Minute, what, cond)
}
