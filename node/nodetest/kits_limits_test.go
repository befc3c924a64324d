package nodetest_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

type limitCase struct {
	name, want string
	run        func(k *kit) string
	opts       []actor.ClassOption
	slow       bool
}

// Each case goes to a limit that a class can meet, and beyond it. nodetest runs real nodes.
func TestKitsHaveTheLimitsOfANode(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	for _, cases := range [][]limitCase{callLimits, storageLimits, socketLimits} {
		for _, c := range cases {
			t.Run(c.name, func(t *testing.T) {
				if c.slow {
					slowtest.Only(t)
				}
				inBothKits(t, c.want, c.run, c.opts...)
			})
		}
	}
}

const (
	okThenUnsent  = "ok bad-argument/did-not-run"
	okThenRefused = "ok bad-argument/ran"
	largestCall   = 32<<20 - 256<<10 - 5 // 5 bytes say what follows
)

func nestedLists(depth int) (v any) {
	for v = 1; depth > 0; depth-- {
		v = []any{v}
	}
	return v
}

func doNothing(context.Context, *actor.State, any) (any, error) { return nil, nil }

func doSleep(_ context.Context, _ *actor.State, arg any) (any, error) {
	d, err := time.ParseDuration(arg.(string))
	time.Sleep(d)
	return nil, err
}

var callLimits = []limitCase{
	{name: "argument", want: okThenUnsent, slow: true, run: func(k *kit) string {
		k.rig.do = doNothing
		return verdict(k.Call(k.Context(), "Do", make([]byte, largestCall), nil),
			k.Call(k.Context(), "Do", make([]byte, largestCall+1), nil))
	}},
	{name: "argument of an object", want: "bad-argument/did-not-run", run: func(k *kit) string {
		return k.inside(func(ctx context.Context, s *actor.State) string {
			return verdict(s.Object("Rig", "b").Call(ctx, "Count", make([]byte, 32<<20), nil))
		})
	}},
	{name: "result", want: "ok bad-argument/ran", slow: true, run: func(k *kit) string {
		k.rig.do = func(_ context.Context, _ *actor.State, n any) (any, error) {
			return make([]byte, n.(int64)), nil
		}
		var b []byte
		return verdict(k.Call(k.Context(), "Do", largestCall, &b),
			k.Call(k.Context(), "Do", 32<<20, &b))
	}},
	{name: "nesting of an argument", want: okThenUnsent, run: func(k *kit) string {
		k.rig.do = doNothing
		return verdict(k.Call(k.Context(), "Do", nestedLists(64), nil),
			k.Call(k.Context(), "Do", nestedLists(65), nil))
	}},
	{name: "nesting of a result", want: "ok true", run: func(k *kit) string {
		k.rig.do = func(_ context.Context, _ *actor.State, n any) (any, error) {
			return nestedLists(int(n.(int64))), nil
		}
		var v any
		return fmt.Sprint(verdict(k.Call(k.Context(), "Do", 64, &v)), " ",
			k.Call(k.Context(), "Do", 65, &v) != nil)
	}},
	{name: "memory of an argument", want: okThenUnsent, run: func(k *kit) string {
		return verdict(k.Call(k.Context(), "Count", make([]struct{}, 1), nil),
			k.Call(k.Context(), "Count", make([]struct{}, 2000), nil))
	}},
	{name: "memory of a result", want: "bad-argument/ran", run: func(k *kit) string {
		k.rig.do = func(context.Context, *actor.State, any) (any, error) {
			return make([]struct{}, 2000), nil
		}
		return verdict(k.Call(k.Context(), "Do", nil, new([]bulky)))
	}},
	{name: "names", want: "ok" + strings.Repeat(" bad-argument/did-not-run", 4),
		run: func(k *kit) string {
			k.rig.do = doNothing
			as := func(n int) context.Context {
				return actor.WithCaller(k.Context(), actor.Principal{Name: strings.Repeat("n", n)})
			}
			long := strings.Repeat("k", 1025)
			return verdict(k.object("Rig", long[1:]).Call(as(256), "Do", nil, nil),
				k.Call(as(257), "Do", nil, nil), k.Call(as(1), long[:129], nil, nil),
				k.object("Rig", long).Call(as(1), "Do", nil, nil),
				k.Call(as(1), "Do", nil, nil, actor.Idempotent(long)))
		}},
	{name: "chain of calls", want: "ok call-cycle/ran", run: func(k *kit) string {
		k.rig.do = func(ctx context.Context, s *actor.State, n any) (any, error) {
			if n == int64(0) {
				return nil, nil
			}
			return nil, s.Object("Rig", fmt.Sprint(n)).Call(ctx, "Do", n.(int64)-1, nil)
		}
		return verdict(k.Call(k.Context(), "Do", 64, nil), k.Call(k.Context(), "Do", 65, nil))
	}},
	{name: "mailbox", want: "ok ok ok overloaded/did-not-run",
		opts: []actor.ClassOption{actor.MailboxLimit(2)}, run: func(k *kit) string {
			return verdict(k.crowd(4, "1s")...)
		}},
	{name: "default mailbox", want: "ok overloaded/did-not-run", run: func(k *kit) string {
		return verdict(k.crowd(4098, "0s")[4096:]...)
	}},
	{name: "bytes of a mailbox", want: "ok overloaded/did-not-run", slow: true,
		run: func(k *kit) string {
			k.rig.do = func(ctx context.Context, s *actor.State, _ any) (any, error) {
				return doSleep(ctx, s, "10s")
			}
			big := make([]byte, 24<<20)
			k.object("Rig", "a").Start(k.patient(), "Do", big)
			second := k.object("Rig", "a").Start(k.patient(), "Do", big)
			time.Sleep(time.Second)
			third := k.object("Rig", "a").Call(k.patient(), "Do", big, nil)
			return verdict(second.Wait(k.Context(), nil), third)
		}},
	{name: "age of a mailbox", want: "overloaded/did-not-run", run: func(k *kit) string {
		k.rig.do = doSleep
		k.Start(k.patient(), "Do", "34s")
		second := k.Start(k.patient(), "Do", "0s")
		defer func() { _ = second.Wait(k.Context(), nil) }()
		time.Sleep(33 * time.Second)
		return verdict(k.object("Rig", "a").Call(k.patient(), "Do", "0s", nil))
	}},
	{name: "time of an object's call", want: "ok deadline/may-have-run", run: func(k *kit) string {
		got := make(chan string)
		k.rig.alarm = func(ctx context.Context, s *actor.State) error {
			b := s.Object("Rig", "b")
			got <- verdict(b.Call(ctx, "Do", "29s", nil), b.Call(ctx, "Do", "31s", nil))
			return nil
		}
		k.rig.do = func(ctx context.Context, s *actor.State, arg any) (any, error) {
			if arg == nil {
				return nil, s.Storage().SetAlarm(ctx, time.Now().Add(time.Second))
			}
			return doSleep(ctx, s, arg)
		}
		if err := k.Call(k.Context(), "Do", nil, nil); err != nil {
			return verdict(err)
		}
		defer time.Sleep(2 * time.Second)
		return <-got
	}},
}

// crowd makes n calls while the first of them runs, and returns their errors. Each has a reference
// of its own, as different callers have.
func (k *kit) crowd(n int, each string) []error {
	k.rig.do = doSleep
	ctx := k.patient()
	calls := []*actor.Pending{k.Start(ctx, "Do", "1s")}
	for len(calls) < n {
		if len(calls) == 1 || len(calls) == n-1 {
			time.Sleep(100 * time.Millisecond) // the earlier ones arrive
		}
		calls = append(calls, k.object("Rig", "a").Start(ctx, "Do", each))
	}
	errs := make([]error, n)
	for i, c := range calls {
		errs[i] = c.Wait(ctx, nil)
	}
	return errs
}

// fills returns how many items an event can write, and the error of the next one.
func fills(size int) func(*kit) string {
	return func(k *kit) string {
		return k.inside(func(ctx context.Context, s *actor.State) string {
			for n := range 20_000 {
				if err := s.Storage().Put(ctx, fmt.Sprint(n), make([]byte, size)); err != nil {
					return fmt.Sprint(n, " ", verdict(err))
				}
			}
			return "no limit"
		})
	}
}

var storageLimits = []limitCase{
	{name: "key and value", want: "ok ok bad-argument/ran bad-argument/ran",
		run: func(k *kit) string {
			return k.inside(func(ctx context.Context, s *actor.State) string {
				put, long := s.Storage().Put, strings.Repeat("k", 2049)
				return verdict(put(ctx, long[1:], 1), put(ctx, "v", make([]byte, 2<<20-5)),
					put(ctx, long, 1), put(ctx, "v", make([]byte, 2<<20-4)))
			})
		}},
	{name: "more bytes than a batch", want: "ok", run: func(k *kit) string {
		return k.inside(func(ctx context.Context, s *actor.State) string {
			var err error
			for n := 0; n < 10 && err == nil; n++ {
				err = s.Storage().Put(ctx, fmt.Sprint(n), make([]byte, 1<<20))
			}
			return verdict(err)
		})
	}},
	{name: "more keys than a batch", want: "no limit", run: fills(1)},
	{name: "StorageLimit", want: "2 storage-full/ran", run: fills(400),
		opts: []actor.ClassOption{actor.StorageLimit(1000)}},
	{name: "time of a transaction", want: "ok true", run: func(k *kit) string {
		takes := func(d time.Duration) string {
			return k.inside(func(ctx context.Context, s *actor.State) string {
				return verdict(s.Storage().Transaction(ctx, func(context.Context, *actor.Tx) error {
					time.Sleep(d)
					return nil
				}))
			})
		}
		defer time.Sleep(2 * time.Second)
		return fmt.Sprint(takes(29*time.Second), " ", takes(31*time.Second) != "ok")
	}},
}

// accepting returns what fn says while the object accepts a socket.
func accepting(fn func(context.Context, *actor.Socket) string) func(*kit) string {
	return func(k *kit) (got string) {
		k.rig.accept = func(ctx context.Context, s *actor.Socket) error {
			got = fn(ctx, s)
			return nil
		}
		k.socket()
		return got
	}
}

// bursts lets each of some events send messages of 1 MiB, as many as it may up to most. It returns
// how many were sent, the last error, and how many arrived.
func bursts(events, most int) func(*kit) string {
	return func(k *kit) string {
		sent, received, last := 0, 0, error(nil)
		m := actor.Message{Binary: make([]byte, 1<<20)}
		k.rig.message = func(ctx context.Context, _ *actor.State, s *actor.Socket,
			_ actor.Message) error {
			for range most {
				if last = s.Send(ctx, m); last != nil {
					break
				}
				sent++
			}
			return nil
		}
		s := k.socket()
		for range events {
			for err := s.Send(k.Context(), actor.Message{}); err == nil && received < sent; {
				if _, err = s.Receive(k.patient()); err == nil {
					received++
				}
			}
		}
		return fmt.Sprint(sent, " ", verdict(last), " ", received)
	}
}

// fillSockets returns how many sockets the object accepts, and the error of the next one.
func fillSockets(k *kit) string {
	for n := range 40_000 {
		if _, err := k.connect(k.Context(), nil); err != nil {
			return fmt.Sprint(n, " ", verdict(err))
		}
	}
	return "no limit"
}

func longTags(n, size int) (tags []string) {
	for i := range n {
		tags = append(tags, strings.Repeat(string(rune('a'+i)), size))
	}
	return tags
}

var socketLimits = []limitCase{
	{name: "message to the object", want: "[ok closed 1009 closed 1009 closed 1007]",
		run: func(k *kit) string {
			s, long := k.socket(), make([]byte, 1<<20+1)
			return fmt.Sprint([]string{k.send(s, actor.Message{Binary: long[1:]}),
				k.send(s, actor.Message{Binary: long}),
				k.send(k.socket(), actor.Message{Text: string(long)}),
				k.send(k.socket(), actor.Message{Text: "\xff"})})
		}},
	{name: "message from the object", want: okThenRefused,
		run: accepting(func(ctx context.Context, s *actor.Socket) string {
			long := make([]byte, 1<<20+1)
			return verdict(s.Send(ctx, actor.Message{Binary: long[1:]}),
				s.Send(ctx, actor.Message{Binary: long}))
		})},
	{name: "tags", want: okThenRefused + " bad-argument/ran",
		run: accepting(func(ctx context.Context, s *actor.Socket) string {
			return verdict(s.SetTags(ctx, longTags(10, 256)...), s.SetTags(ctx, longTags(11, 1)...),
				s.SetTags(ctx, longTags(1, 257)...))
		})},
	{name: "attachment", want: okThenRefused,
		run: accepting(func(ctx context.Context, s *actor.Socket) string {
			return verdict(s.SetAttachment(ctx, make([]byte, 2045)),
				s.SetAttachment(ctx, make([]byte, 2046)))
		})},
	{name: "reason for closing", want: "bad-argument/ran bad-argument/ran ok",
		run: accepting(func(ctx context.Context, s *actor.Socket) string {
			long := strings.Repeat("r", 124)
			return verdict(s.Close(ctx, 1006, ""), s.Close(ctx, 1000, long),
				s.Close(ctx, 1000, long[1:]))
		})},
	{name: "what one event sends", want: "64 overloaded/ran 64", slow: true, run: bursts(1, 100)},
	{name: "what many events send", want: "80 ok 80", slow: true, run: bursts(10, 8)},
	{name: "full events in a row", want: "192 ok 192", slow: true, run: bursts(3, 64)},
	{name: "sockets of an object", want: "32768 503", slow: true, run: fillSockets},
	{name: "state of all sockets", want: "7281 overloaded/ran", slow: true,
		run: func(k *kit) string {
			k.rig.accept = func(ctx context.Context, s *actor.Socket) error {
				return errors.Join(s.SetTags(ctx, longTags(10, 256)...),
					s.SetAttachment(ctx, make([]byte, 2045)))
			}
			return fillSockets(k)
		}},
	{name: "time of Accept", want: "ok deadline/may-have-run 1006", run: func(k *kit) string {
		takes := func(d time.Duration) error {
			k.rig.accept = func(context.Context, *actor.Socket) error { time.Sleep(d); return nil }
			_, err := k.connect(k.Context(), nil)
			return err
		}
		codes := make(chan int, 2)
		k.rig.closed = func(_ context.Context, why actor.CloseReason) { codes <- why.Code }
		return fmt.Sprint(verdict(takes(9*time.Second), takes(11*time.Second)), " ", <-codes)
	}},
	{name: "time of a message", want: "ok closed 1012", run: func(k *kit) string {
		k.rig.message = func(ctx context.Context, s *actor.State, _ *actor.Socket,
			m actor.Message) error {
			_, err := doSleep(ctx, s, m.Text)
			return err
		}
		s := k.socket()
		defer time.Sleep(2 * time.Second)
		return k.send(s, actor.Message{Text: "59s"}) + " " + k.send(s, actor.Message{Text: "61s"})
	}},
	{name: "a message waits for a full mailbox", want: "ok",
		opts: []actor.ClassOption{actor.MailboxLimit(1)}, run: func(k *kit) string {
			k.rig.do = doSleep
			s := k.socket()
			k.Start(k.Context(), "Do", "2s")
			k.Start(k.Context(), "Do", "0s")
			time.Sleep(time.Second)
			return k.send(s, actor.Message{})
		}},
	{name: "after Close only Closed runs", want: "1 message, Closed [4000]",
		run: func(k *kit) string {
			messages, codes := 0, []int(nil)
			k.rig.message = func(ctx context.Context, _ *actor.State, s *actor.Socket,
				_ actor.Message) error {
				messages++
				return s.Close(ctx, 4000, "")
			}
			k.rig.closed = func(_ context.Context, why actor.CloseReason) {
				codes = append(codes, why.Code)
			}
			s := k.socket()
			for range 3 {
				_ = s.Send(k.Context(), actor.Message{}) // fails once the close has arrived
			}
			_, _ = s.Receive(k.Context())
			_ = s.Close(k.Context(), 1000, "")
			return fmt.Sprint(messages, " message, Closed ", codes)
		}},
}
