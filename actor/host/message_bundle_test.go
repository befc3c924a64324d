package host

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/codec"
	"github.com/ringfence/ringfence/actor/host/post"
)

// postWorld is a world that delivers messages. Only pass applies batches.
type postWorld struct {
	*world
	ran atomic.Int64
}

type postRef struct {
	actor.Ref
	w  *postWorld
	id actor.ID
}

func (r postRef) Call(ctx context.Context, method string, arg, reply any,
	_ ...actor.CallOption) error {
	b, _ := actor.Marshal(arg)
	answer := make(chan *Result, 1)
	r.w.h.Deliver(fakeShard, &Call{Object: r.id, Method: method, Arg: b,
		Encoding: uint8(codec.EncodingMsgpack), Respond: func(res *Result) { answer <- res }})
	select {
	case <-ctx.Done():
		return ctx.Err()
	case res := <-answer:
		if res.Err != nil {
			return res.Err
		} else if res.Value == nil {
			return nil
		}
		return actor.Unmarshal(res.Value, reply)
	}
}

func inPost(t *testing.T, test func(*postWorld) error, class ...actor.ClassOption) (err error) {
	w := new(postWorld)
	opts := Options{CommitTimeout: time.Second,
		Objects: func(id actor.ID) actor.Ref { return postRef{w: w, id: id} }}
	inWorld(t, opts, func(_ *testing.T, inner *world) {
		w.world = inner
		w.l.proves.Store(true)
		w.define("quick", func(context.Context, *probe) error { return nil })
		w.define("slow", func(context.Context, *probe) error {
			time.Sleep(60 * time.Millisecond)
			return nil
		})
		err = test(w)
		w.l.lose()
		time.Sleep(time.Minute)
		if n := w.h.bytes.Load(); n != 0 {
			err = errors.Join(err, fmt.Errorf("%d bytes are still charged", n))
		}
	}, class...)
	return err
}

// define adds a method that counts after fn has succeeded.
func (w *postWorld) define(name string, fn func(context.Context, *probe) error) {
	w.does(name, func(ctx context.Context, p *probe) (_ string, err error) {
		if err = fn(ctx, p); err == nil {
			w.ran.Add(1)
			_, err = p.Add(ctx, 1)
		}
		return "", err
	})
}

var postSender = actor.ID{Class: "Probe", Key: "sender"}

func (w *postWorld) post(to string, times int, names ...string) {
	w.send(postSender.Key, "", nil, func(c *Call) {
		c.Visit = func(ctx context.Context, p any) error {
			for _, name := range slices.Repeat(names, times) {
				err := p.(*probe).s.Send(ctx, actor.ID{Class: "Probe", Key: to}, "Do", name)
				if err != nil {
					w.t.Error(err)
				}
			}
			return nil
		}
	})
}

const commitTime = 7 * time.Millisecond

// pass lets time pass, with a commit each commitTime.
func (w *postWorld) pass(d time.Duration) {
	for w.wait(); d > 0; d -= commitTime {
		time.Sleep(commitTime)
		w.wait()
		if n, _, _ := w.l.count(); n > w.l.applied {
			w.l.apply(n - w.l.applied)
		}
		w.wait()
	}
}

func (w *postWorld) crash() {
	w.l.lose()
	w.wait()
	w.died = true
	w.open(w.l.token+1, false)
	w.l.proves.Store(true)
}

func (w *postWorld) expect(ran, waiting int) error {
	if n, _ := w.h.Messages(); n != waiting || w.ran.Load() != int64(ran) {
		return fmt.Errorf("%d messages have run and %d wait, want %d and %d", w.ran.Load(), n, ran,
			waiting)
	}
	return nil
}

// deliveryRules each return how the rule was broken, so that mutants can be tried on them.
var deliveryRules = map[string]func(*postWorld) error{
	"one commit serves many": func(w *postWorld) error {
		w.post("a", 300, "quick")
		w.pass(commitTime)
		read := w.send("a", "Read", nil)
		w.pass(commitTime)
		read.want(int64(300))
		return w.expect(300, 0)
	},
	"a failure holds up the rest": func(w *postWorld) error {
		var tries atomic.Int64
		w.define("fails", func(context.Context, *probe) error {
			if tries.Add(1) == 1 {
				return errors.New("not yet")
			}
			return nil
		})
		w.post("a", 1, "quick", "quick", "fails", "quick")
		w.pass(900 * time.Millisecond)
		err := w.expect(2, 2)
		w.pass(time.Second)
		return errors.Join(err, w.expect(4, 0))
	},
	"a dropped batch holds up the rest": func(w *postWorld) error {
		w.define("jams", func(context.Context, *probe) error {
			w.l.mu.Lock()
			defer w.l.mu.Unlock()
			w.l.busy = true
			return nil
		})
		w.post("a", 1, "jams", "quick")
		w.pass(1500 * time.Millisecond)
		return w.expect(1, 2)
	},
	"a caller waits for one message": func(w *postWorld) error {
		w.post("a", 50, "slow")
		w.pass(commitTime)
		read := w.send("a", "Read", nil)
		w.pass(70 * time.Millisecond)
		read.want(int64(1))
		return nil
	},
	"a drop reaches the rest": func(w *postWorld) error {
		w.post("a", 50, "slow")
		w.pass(commitTime)
		heads, err := post.Heads(w.l, postSender)
		var refs []post.Ref
		for _, h := range heads {
			refs = append(refs, h.Ref)
		}
		go w.h.DropMessages(fakeShard, refs)
		w.pass(time.Second)
		return errors.Join(err, w.expect(2, 0))
	},
	"a hand-over waits for one message": func(w *postWorld) error {
		w.post("a", 5, "slow")
		w.pass(commitTime)
		w.h.DrainShard(fakeShard, 0)
		w.pass(70 * time.Millisecond)
		if d, _ := w.h.Drained(fakeShard); !d.Quiet {
			return errors.New("the shard is not quiet")
		}
		w.crash()
		w.pass(time.Second)
		return w.expect(5, 0)
	},
	"a long message delays no report": func(w *postWorld) error {
		w.define("long", func(ctx context.Context, p *probe) error {
			return p.s.Await(ctx, func(context.Context) error {
				time.Sleep(600 * time.Millisecond)
				return nil
			})
		})
		w.post("a", 1, "quick", "quick", "long", "quick")
		w.pass(400 * time.Millisecond)
		err := w.expect(2, 2)
		w.pass(400 * time.Millisecond)
		return errors.Join(err, w.expect(4, 0))
	},
	"a bundle has one probation": func(w *postWorld) error {
		w.post("a", 200, "quick")
		w.pass(commitTime)
		w.crash()
		w.ran.Store(0)
		w.pass(4 * commitTime)
		if w.crashes() > 0 {
			return errors.New("the record is left")
		}
		return w.expect(200, 0)
	},
	"probation ends for a backlog": func(w *postWorld) error {
		w.post("a", 50, "slow")
		for range 2 {
			w.pass(500 * time.Millisecond)
			w.crash()
		}
		return w.expectQuarantined()
	},
	"a deadly message in a bundle takes two nodes": func(w *postWorld) error {
		w.define("deadly", func(context.Context, *probe) error {
			time.Sleep(time.Minute)
			return nil
		})
		w.post("a", 1, "quick", "quick", "deadly")
		for i := range 2 { // the first owner dies before any receipt is stored
			w.pass(time.Duration(1+i) * commitTime)
			w.crash()
		}
		return w.expectQuarantined("a")
	},
	"a crowd is tried alone": func(w *postWorld) error {
		w.define("long", func(context.Context, *probe) error {
			time.Sleep(5 * time.Second)
			return nil
		})
		for _, key := range []string{"a", "b", "c"} {
			w.post(key, 1, "long")
			w.wait()
		}
		var counts []int
		for _, d := range []time.Duration{commitTime, 2500 * time.Millisecond, time.Second / 2} {
			w.pass(d)
			w.crash()
			w.wait()
			counts = append(counts, len(w.h.Quarantined()))
		}
		if want := []int{0, 1, 2}; !slices.Equal(counts, want) {
			return fmt.Errorf("%v objects are quarantined after each death, want %v", counts, want)
		}
		return nil
	},
	"a retry of a wrong clock comes soon": func(w *postWorld) error {
		office, err := post.Open(post.Origin{}, 1, w.l)
		if err != nil {
			return err
		}
		arg, _ := actor.Marshal("quick")
		ws := (&post.Message{To: postSender, Method: "Do", Arg: arg}).Writes(postSender, 0)
		office.Stamp(ws)
		office.Submitted(ws, 1)
		office.Applied(1)
		d, _ := office.Next()
		office.Failed(&d, time.Now().AddDate(1, 0, 0).UnixMilli(), "failed", 0)
		for _, x := range slices.Concat(ws, office.Unsaved()) {
			w.l.data[string(x.Key)] = x.Value
		}
		w.crash()
		w.pass(10 * commitTime)
		return w.expect(1, 0)
	},
}

func (w *postWorld) expectQuarantined(keys ...string) error {
	w.wait()
	var got []string
	for _, q := range w.h.Quarantined() {
		got = append(got, q.Object.Key)
	}
	if !slices.Equal(got, keys) {
		return fmt.Errorf("%q are quarantined, want %q", got, keys)
	}
	return nil
}

func TestRulesOfDelivery(t *testing.T) {
	for name, rule := range deliveryRules {
		t.Run(name, func(t *testing.T) {
			for _, class := range []actor.ClassOption{actor.Interleaved(), actor.MailboxLimit(4)} {
				if err := inPost(t, rule, class); err != nil {
					t.Error(err)
				}
			}
		})
	}
}
