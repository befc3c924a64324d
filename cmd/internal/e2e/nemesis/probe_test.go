//go:build linux && slow

package nemesis

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/cmd/internal/e2e/rig"
	"github.com/ringfence/ringfence/transport"
	"github.com/ringfence/ringfence/transport/tcp"
)

// probeEnv makes the test binary a prober. It reads counters of one node, as the JSON of a
// probeConfig says, until its stdin ends, and then writes the answers to stdout as JSON. It speaks
// the protocol itself, because the client library repeats refused calls.
const probeEnv = "NEMESIS_PROBE"

type probeConfig struct {
	Server string
	Prefix string // of the objects' keys
	Keys   []int
}

// probed is a node's answer to one read.
type probed struct {
	Key        int
	Start, End time.Duration
	Code       actor.Code // 0: a value
	Outcome    actor.Outcome
	Value      int64
	Message    string
}

// prober receives the answers on one connection.
type prober struct {
	mu      sync.Mutex
	waiting map[uint64]chan transport.Reply
	closed  error
}

func (p *prober) Frame(_ *tcp.Conn, h transport.Header, body []byte) {
	var r transport.Reply
	if h.Kind != transport.KindReply || transport.DecodeReply(body, &r) != nil {
		return // the waiting read reports it
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if ch := p.waiting[h.ID]; ch != nil {
		ch <- r
		delete(p.waiting, h.ID)
	}
}

func (p *prober) Closed(_ *tcp.Conn, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.closed = err
	for _, ch := range p.waiting {
		close(ch)
	}
	p.waiting = nil
}

// probe reads one counter. All reads of a counter belong to one stream, each with a generation of
// its own. So a refusal does not block the next read, and the node remembers no more than for a
// normal client.
func (p *prober) probe(c *tcp.Conn, prefix string, key int, generation uint64) (probed, error) {
	id, ch := c.NextID(), make(chan transport.Reply, 1)
	p.mu.Lock()
	if p.waiting == nil {
		p.mu.Unlock()
		return probed{}, fmt.Errorf("the connection ended: %w", p.closed)
	}
	p.waiting[id] = ch
	p.mu.Unlock()
	o := probed{Key: key, Start: now()}
	call := transport.Call{
		Class:         "Counter",
		Key:           fmt.Sprintf("%s-%d", prefix, key),
		Method:        "Get",
		TimeoutMillis: 30_000,
		Stream:        uint64(key) + 1,
		Generation:    generation,
	}
	if !c.TrySend(
		transport.Header{Kind: transport.KindCall, ID: id},
		func(b []byte) []byte { return transport.AppendCall(b, &call) },
	) {
		return probed{}, fmt.Errorf("nothing can be sent: %w", c.Err())
	}
	select {
	case r, ok := <-ch:
		if !ok {
			return probed{}, fmt.Errorf("the connection ended: %w", p.closed)
		}
		o.End = now()
		o.Code = actor.Code(r.Code)
		o.Outcome = actor.Outcome(r.Outcome)
		o.Message = r.Message
		if r.Code != 0 {
			return o, nil
		}
		return o, msgpack.Unmarshal(r.Result, &o.Value)
	case <-time.After(35 * time.Second):
		return probed{}, fmt.Errorf("counter %d was neither read nor refused within 35 s", key)
	}
}

// probeMain runs a prober.
func probeMain(config string) error {
	var cfg probeConfig
	if err := json.Unmarshal([]byte(config), &cfg); err != nil {
		return fmt.Errorf("%s: %w", probeEnv, err)
	}
	p := &prober{waiting: map[uint64]chan transport.Reply{}}
	with, err := security()
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	conn, err := tcp.Dial(
		ctx, cfg.Server, transport.Hello{Purpose: transport.PurposeCalls},
		tcp.DialOptions{Handler: p, Security: with},
	)
	if err != nil {
		return err
	}
	defer conn.Close()
	stop := make(chan struct{})
	var mu sync.Mutex
	all, failed := []probed{}, error(nil)
	var probers sync.WaitGroup
	for _, key := range cfg.Keys {
		probers.Go(func() {
			for generation := uint64(1); ; generation++ {
				o, err := p.probe(conn, cfg.Prefix, key, generation)
				mu.Lock()
				all = append(all, o)
				if err != nil {
					failed, all = err, all[:len(all)-1]
				}
				mu.Unlock()
				if err != nil {
					return
				}
				select {
				case <-stop:
					return
				case <-time.After(20 * time.Millisecond):
				}
			}
		})
	}
	fmt.Fprintln(os.Stderr, loadReady)
	if _, err := io.Copy(io.Discard, os.Stdin); err != nil {
		return err
	}
	close(stop)
	probers.Wait()
	if failed != nil {
		return failed
	}
	return json.NewEncoder(os.Stdout).Encode(all)
}

// child is another process of this program. Its result is the JSON that it writes when its stdin
// ends.
type child[T any] struct {
	*cmdtest.Process
	stdin io.Closer
}

// startChild starts this program on a host, in the role that env selects, and waits until it
// is ready.
func startChild[T any](t *testing.T, h rig.Host, env string, config any) *child[T] {
	t.Helper()
	b, err := json.Marshal(config)
	if err != nil {
		t.Fatal(err)
	}

	c := h.Enter(exec.Command(os.Args[0]))
	c.Env = append(os.Environ(), env+"="+string(b))
	c.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	stdin, err := c.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}

	said := cmdtest.NewOutput()
	p := cmdtest.Start(t, c, said)
	said.Wait(time.After(cmdtest.Patience), p.Ended, "")
	if !strings.HasPrefix(said.String(), loadReady+"\n") {
		t.Fatalf("the %s process said %q", env, said)
	}
	return &child[T]{p, stdin}
}

func (o *child[T]) end(t *testing.T) (answer T) {
	t.Helper()
	if err := o.stdin.Close(); err != nil {
		t.Error(err)
	}
	if !o.EndsWithin(time.Minute) {
		t.Fatal("a process does not end")
	}

	err := json.Unmarshal([]byte(o.Out.String()), &answer)
	if err != nil || !o.Cmd.ProcessState.Success() {
		t.Errorf("a process ended with %v; its answer: %v; %s", o.Cmd.ProcessState, err, o.Process)
	}
	return answer
}

// startProber starts a prober in the node's own namespace, so that it is cut off together with the
// node.
func (u *user) startProber(p *process, keys []int) *child[[]probed] {
	u.t.Helper()
	return startChild[[]probed](
		u.t, p.host(), probeEnv,
		probeConfig{Server: listenAddr(p.number), Prefix: u.cfg.Prefix,
			Keys: keys[:min(len(keys), 8)]},
	)
}

// judgeProber checks that a node that is cut off answers nothing after its lease, and refuses calls
// within an election timeout, plus some time for a busy machine.
func (u *user) judgeProber(reads []probed, cut, lease, healing time.Duration) {
	t := u.t
	t.Helper()
	read, leased, refused := 0, 0, 0
	// end of the last read in progress at the cut; first refusal; slowest read during the cut
	var caught, verdict, slowest time.Duration
	for _, o := range reads {
		if o.Code == 0 {
			u.extra = append(u.extra, op{Key: o.Key, Get: true, Start: o.Start, End: o.End,
				Value: o.Value})
		}
		switch {
		case o.End < cut && o.Code == 0:
			read++
		case o.End < cut || o.Start > healing:
		case o.Start < cut:
			caught = max(caught, o.End-cut)
		case o.Code == 0 && o.Start <= cut+lease:
			leased++
		case o.Code == 0 && o.End < healing:
			u.violation(
				"a node that is cut off answered %d to a read of counter %d that began %v after the cut",
				o.Value, o.Key, ms(o.Start-cut),
			)
		case o.End < healing:
			refused++
			slowest = max(slowest, o.End-o.Start)
			if verdict == 0 || o.End-cut < verdict {
				verdict = o.End - cut
			}
		}
		if o.Start < healing && o.End >= healing {
			wantWithin(t, "the wait of a read that a cut-off node left unanswered", healing-o.Start,
				refusalLimit)
		}
	}
	if read == 0 || refused == 0 {
		t.Errorf(
			"within the cut-off namespace %d reads were answered before and %d refused after the cut: nothing is shown",
			read, refused,
		)
	}
	remark(
		t,
		"within the cut-off namespace: %d reads before the cut, %d answered within the lease after it, %d refused, the first %v after the cut; one under way at the cut took %v from then, one that began later %v at most",
		read, leased, refused, ms(verdict), ms(caught), ms(slowest),
	)
	wantWithin(t, "the time until a cut-off node refused a read", max(caught, slowest), refusalLimit)
}

// refusalLimit is the longest election timeout, plus some time for two busy cores.
const refusalLimit = electionTimeout + 200*time.Millisecond
