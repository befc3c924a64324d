//go:build slow

package workerstest

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/coder/websocket"
	"github.com/coder/websocket/wsjson"

	"github.com/ringfence/ringfence/cmd/internal/shell/local"
)

// row is a message as its room has stored it.
type row struct{ Text, Version string }

// write is a message as its guest has sent it.
type write struct {
	room string
	via  *local.Node
	err  error // nil: it was acknowledged
	// It has run under a deployment from this one, which had ended when it was sent, to that one,
	// which had begun when it was acknowledged.
	from, to  int64
	afterKill bool // it ended then
	took      time.Duration
}

// guest writes to one room, one message after the other.
type guest struct {
	name, room string
	hasSocket  bool
	via        *local.Node
	socket     *websocket.Conn
	writes     map[string]write // by text
	acked      atomic.Int64
}

// crowd is the load: in each room, a guest with a WebSocket and one with HTTP.
type crowd struct {
	t            *testing.T
	guests       []*guest
	begun, ended atomic.Int64 // deployments
	killed       atomic.Bool
	stop         func()
}

// startCrowd spreads guests over the nodes. After a failure, a guest turns to the refuge.
func startCrowd(t *testing.T, rooms []string, nodes []*local.Node, refuge *local.Node) *crowd {
	c := &crowd{t: t}
	c.begun.Store(1)
	c.ended.Store(1)
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	c.stop = func() { cancel(); running.Wait() }
	t.Cleanup(c.stop)
	for i := range 2 * len(rooms) {
		g := &guest{name: fmt.Sprint("guest", i), room: rooms[i/2], hasSocket: i%2 == 0,
			via: nodes[i%len(nodes)], writes: map[string]write{}}
		c.guests = append(c.guests, g)
		running.Go(func() {
			defer g.hangUp()
			for pace := time.Tick(50 * time.Millisecond); ctx.Err() == nil; <-pace {
				text, began := fmt.Sprint(g.name, "-", len(g.writes)), time.Now()
				w := write{room: g.room, via: g.via, from: c.ended.Load()}
				w.err = g.say(t.Context(), text)
				w.to, w.afterKill, w.took = c.begun.Load(), c.killed.Load(), time.Since(began)
				g.writes[text] = w
				if w.err == nil {
					g.acked.Add(1)
				} else {
					g.hangUp()
					g.via = refuge
				}
			}
		})
	}
	return c
}

// say returns nil once the room has acknowledged the text: by a response, or by its echo.
func (g *guest) say(ctx context.Context, text string) (err error) {
	if !g.hasSocket {
		status, body, err := fetch(g.via, "", "/say?room="+g.room+"&text="+text)
		if err == nil && status != http.StatusOK {
			err = fmt.Errorf("status %d: %s", status, body)
		}
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	if g.socket == nil {
		url := "ws://" + g.via.Web + "/rooms/" + g.room + "?name=" + g.name
		if g.socket, _, err = websocket.Dial(ctx, url, nil); err != nil {
			return err
		}
	}
	for err = g.socket.Write(ctx, websocket.MessageText, []byte(text)); err == nil; {
		var news struct{ Messages []row }
		err = wsjson.Read(ctx, g.socket, &news)
		if slices.ContainsFunc(news.Messages, func(r row) bool { return r.Text == text }) {
			break
		}
	}
	return err
}

func (g *guest) hangUp() {
	if g.socket != nil {
		_ = g.socket.CloseNow() // it may have failed already
		g.socket = nil
	}
}

// talks waits until each guest has had some more messages acknowledged.
func (c *crowd) talks() {
	c.t.Helper()
	var goals []int64
	for _, g := range c.guests {
		goals = append(goals, g.acked.Load()+5)
	}
	limit := time.Now().Add(patience)
	for i, g := range c.guests {
		for ; g.acked.Load() < goals[i]; time.Sleep(10 * time.Millisecond) {
			if time.Now().After(limit) {
				c.t.Fatalf("%s gets no answers", g.name)
			}
		}
	}
}

// checkFailures allows a guest, after the kill, one failure at each node that it uses: at the dead
// one, and at the others if the dead one owned its room. Nodes do not notice the kill at the same
// time, so the refuge may still send a call there. A socket that closes is a failure.
func (c *crowd) checkFailures(dead *local.Node, owned map[string]bool) map[string]write {
	all := map[string]write{}
	var atPort, inRoom int
	var longest time.Duration
	for _, g := range c.guests {
		failedAt := map[*local.Node]bool{}
		for text, w := range g.writes {
			all[text], longest = w, max(longest, w.took)
			switch {
			case w.err == nil:
			case w.afterKill && w.via == dead && !failedAt[w.via]:
				atPort, failedAt[w.via] = atPort+1, true
			case w.afterKill && owned[g.room] && !failedAt[w.via]:
				inRoom, failedAt[w.via] = inRoom+1, true
				c.t.Logf("%s, whose room was on the dead node: %v", text, w.err)
			default:
				c.t.Errorf("%s failed, to %s through node %d in deployments %d to %d: %v", text,
					w.room, w.via.Number, w.from, w.to, w.err)
			}
		}
	}
	c.t.Logf("%d writes; %d failed at the dead node's port and %d in its rooms; the longest took %v",
		len(all), atPort, inRoom, longest.Round(time.Millisecond))
	return all
}

// checkRoom fails unless a room has each acknowledged write, and none twice. It returns the rows.
func checkRoom(t *testing.T, via *local.Node, room string, writes map[string]write) (rows []row) {
	t.Helper()
	_, body, err := fetch(via, "", "/all?room="+room)
	check(t, err)
	if err := json.Unmarshal([]byte(body), &rows); err != nil {
		t.Fatalf("%s: %v: %.200s", room, err, body)
	}
	stored := map[string]int{}
	for _, r := range rows {
		stored[r.Text]++
	}
	for text, w := range writes {
		if n := stored[text]; w.room == room && (n > 1 || n == 0 && w.err == nil) {
			t.Errorf("%s has %s %d times", room, text, n)
		}
	}
	return rows
}

// rises reports whether each row can have been written under a deployment that is possible for its
// write, and not older than that of the row before. versions has a letter for each deployment.
func rises(rows []row, writes map[string]write, versions string) bool {
	at, last := int64(1), int64(len(versions))
	for _, r := range rows {
		w := writes[r.Text]
		for at = max(at, w.from); at <= last && versions[at-1:at] != r.Version; {
			at++
		}
		if at > last || w.err == nil && at > w.to {
			return false
		}
	}
	return true
}

func TestRisesSeesAnOlderDeployment(t *testing.T) {
	for stored, want := range map[string]bool{"aabba": true, "aaa": true, "abab": false} {
		var rows []row
		for _, version := range stored {
			rows = append(rows, row{Version: string(version)})
		}
		if rises(rows, map[string]write{"": {from: 1, to: 4}}, "abba") != want {
			t.Errorf("%s: want %v", stored, want)
		}
		if stored != "aaa" && rises(rows, map[string]write{"": {from: 1, to: 3}}, "abba") {
			t.Errorf("%s rises before the rollback", stored)
		}
	}
}
