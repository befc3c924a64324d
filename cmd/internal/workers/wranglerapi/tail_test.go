package wranglerapi

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync/atomic"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor/host/tail"
	"github.com/ringfence/ringfence/ring"
)

// tailedNode is a cluster of one node.
type tailedNode struct {
	hub       tail.Hub
	questions atomic.Int64
	down      atomic.Bool
}

func (n *tailedNode) Request(ctx context.Context, _, name string, body []byte) ([]byte, error) {
	if name == "ring" {
		r, err := ring.First(ring.ClusterID{1}, []ring.Member{{ID: 1, Addr: "a:1",
			GossipAddr: "a:2", Boot: 1, State: ring.Up}}, 1, 1)
		if err != nil {
			return nil, err
		}
		return r.Encode(), nil
	}
	n.questions.Add(1)
	if n.down.Load() {
		return nil, errors.New("it is down")
	}
	var q tail.Question
	if err := json.Unmarshal(body, &q); err != nil {
		return nil, err
	}
	a, err := n.hub.Read(ctx, &q)
	if err != nil {
		return nil, err
	}
	return json.Marshal(a)
}

func (n *tailedNode) addEvents(count int) {
	for range count {
		n.hub.Add(&tail.Record{Class: "shop", Kind: "request", Host: "a", Outcome: tail.OK}, false)
	}
}

func TestStalledTailAsksNothingAndLearnsWhatItHasMissed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := new(tailedNode)
		n.hub.Node = ring.NodeID(1).String()
		defer n.hub.Close()
		f := newFollower(n, "a:1", "shop", tailFilter{})
		go func() {
			if err := f.run(t.Context()); !errors.Is(err, context.Canceled) {
				t.Error(err)
			}
		}()
		<-f.begun
		const events = 20_000
		n.addEvents(events) // it would never return if it waited for the reader
		time.Sleep(5 * time.Second)
		if got := n.questions.Load(); got > 2 {
			t.Fatalf("without a reader, it has taken %d answers", got)
		}
		for shown, dropped := 0, 0; shown+dropped != events; {
			for _, item := range <-f.items {
				text, isNotice := item.Event["message"].(string)
				var count int
				if !isNotice {
					shown++
				} else if _, err := fmt.Sscanf(text, "%d events of node", &count); err != nil {
					t.Fatal(text)
				}
				if dropped += count; shown > events/2 || shown+dropped > events {
					t.Fatalf("%d events were kept, and %d dropped", shown, dropped)
				}
			}
		}

		hears := func(want string) {
			t.Helper()
			if got := fmt.Sprint((<-f.items)[0].Event); !strings.Contains(got, want) {
				t.Fatalf("got %s, want %s", got, want)
			}
		}
		n.addEvents(1)
		time.Sleep(time.Minute)
		if n.hub.On() {
			t.Error("the node still makes records for a reader that has stalled")
		}
		hears("request")
		hears("are missing")
		n.down.Store(true)
		hears("may be missing: ")
	})
}

func TestTailsAreBounded(t *testing.T) {
	var all tails
	for range maxTails {
		ctx, leave, err := all.enter()
		if err != nil {
			t.Fatal(err)
		}
		context.AfterFunc(ctx, leave)
	}
	if _, _, err := all.enter(); err == nil {
		t.Error("there is no limit")
	}
	all.close()
	if _, _, err := all.enter(); err == nil {
		t.Error("a tail begins after the stop")
	}
}

func TestRecordsGetCloudflaresForms(t *testing.T) {
	for want, r := range map[string]tail.Record{
		`"event":{"cron":"* * * * *","scheduledTime":1000}`: {Class: "shop", Kind: "request",
			Method: "scheduled", Key: "* * * * *"},
		`"event":{"mailFrom":"a@b","rawSize":7,"rcptTo":"c@d"}`: {Class: "shop", Kind: "request",
			Method: "email", Key: "c@d", Chain: []string{"a@b"}, EmailSize: 7},
		`"request":{"headers":{},"method":"queue","url":"https://a/b"}`: {Class: "shop",
			Kind: "request", Method: "queue", Host: "a", Key: "b"},
		`"entrypoint":"Admin"`: {Class: "shop", Kind: "call", Method: "queue", Key: "Admin"},
		`"event":{"rpcMethod":"waitUntil (GET https://a/b)"}`: {Class: "shop", Kind: "task",
			Method: "GET", Host: "a", Key: "b"},
		`"durableObjectId":"a"`:        {Class: "Room", Kind: "call", Key: "a"},
		`"webSocketEventType":"close"`: {Class: "Room", Kind: "socket.close"},
		`"outcome":"canceled"`:         {Outcome: tail.Deadline, Error: new("the client has left")},
		`{"name":"Error","message":"no room: wait"`: {Outcome: tail.Overloaded,
			Error: new("no room: wait")},
		`{"name":"TypeError","message":"late"`: {Outcome: tail.Failed,
			Error: new("Uncaught (in promise) TypeError: late")},
		`null`: {Outcome: tail.Running},
	} {
		r.At = time.Unix(1, 0)
		got, err := json.Marshal(convertRecord("shop", &r))
		if !strings.Contains(string(got), want) {
			t.Errorf("got %s, %v; want %s", got, err, want)
		}
	}
}

func TestFiltersAreHonouredOrRefused(t *testing.T) {
	items := []*traceItem{{Outcome: "ok", method: "GET"}, {Outcome: "exception", method: "POST"},
		{Outcome: "ok"}}
	for given, want := range map[string]string{
		`[]`:                            "selects 0 1 2.",
		`[{"outcome": ["ok"]}]`:         "selects 0 2.",
		`[{"method": ["post", "PUT"]}]`: "selects 1.",
		`[{"method": ["GET"]}, {"outcome": ["exception"]}]`:     "selects.",
		`[{"sampling_rate": 1e-300}]`:                           "selects.",
		`[{"query": "a"}]`:                                      "selects 0 1 2.a",
		`[{"sampling_rate": 2}]`:                                "cannot sample",
		`[{"header": {"key": "a"}}]`:                            "cannot filter by --header",
		`[{"client_ip": ["self"]}]`:                             "cannot filter by --ip",
		`[{"scriptVersion": "a"}]`:                              "cannot filter by --version-id",
		`[{"new": 1}]`:                                          "cannot filter by new",
		`[{"query": "a"}, {"query": "b"}]`:                      "twice",
		`[{"query": 1}]`:                                        "cannot read",
		`[{"query": "` + strings.Repeat("a", maxFilter) + `"}]`: "shorten --search",
	} {
		var filters []map[string]json.RawMessage
		if err := json.Unmarshal([]byte(given), &filters); err != nil {
			t.Fatal(err)
		}
		var f tailFilter
		text, err := encodeFilter(filters)
		got := fmt.Sprint(err)
		if err == nil && json.Unmarshal([]byte(text), &f) == nil {
			got = "selects"
			for i, item := range items {
				if f.selects(item) {
					got += fmt.Sprint(" ", i)
				}
			}
			got += "." + f.Query
		}
		if !strings.Contains(got, want) {
			t.Errorf("%.80s: got %s, want %s", given, got, want)
		}
	}
}

func FuzzFirstFrame(f *testing.F) {
	for _, b := range []string{"", "\x81", "\x81\x02{}\x89\x00", "\x81\x82abcd{}",
		"\x81\x7e\x01\x00"} {
		f.Add([]byte(b))
	}
	f.Fuzz(func(t *testing.T, sent []byte) {
		want := sent
		if len(sent) >= 2 && sent[1] < 126 {
			want = append([]byte{sent[0], sent[1] + 128, 0, 0, 0, 0}, sent[2:]...)
		}
		got, err := io.ReadAll(&maskedConn{from: iotest.OneByteReader(bytes.NewReader(sent))})
		if err != nil || !bytes.Equal(got, want) {
			t.Errorf("got %x, %v; want %x", got, err, want)
		}
	})
}
