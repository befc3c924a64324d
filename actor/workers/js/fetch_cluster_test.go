package js_test

import (
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/js"
	"github.com/ringfence/ringfence/actor/workers/jstest"
	"github.com/ringfence/ringfence/node/nodetest"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// onCluster runs a scenario on three nodes, and returns the rule that it has seen broken.
func onCluster(t *testing.T, scenario func(site, *nodetest.Cluster) error) (broken error) {
	return onNodes(t, 3, scenario)
}

func onNodes(t *testing.T, n int, scenario func(site, *nodetest.Cluster) error) (broken error) {
	synctest.Test(t, func(t *testing.T) {
		var c *nodetest.Cluster
		source := new(jstest.Source)
		source.Program.Store(jstest.NewProgram(siteCode))
		rt := js.New(js.Config{Source: source, Isolates: 1, Logger: slog.New(slog.DiscardHandler),
			Objects: func(id actor.ID) actor.Ref { return c.Client().Object(id.Class, id.Key) }})
		t.Cleanup(rt.Close)
		c = nodetest.Start(t, n, rt.Class())
		broken = scenario(site{t: t, rt: rt, program: source.Program.Load()}, c)
	})
	return broken
}

func ownerIsCutOff(s site, c *nodetest.Cluster) error {
	o := s.origin()
	s.want(feeds(`setTimeout(() => { ctx.storage.put("k", 1); fetch("http://a.test/lost") }, 100)
		setInterval(() => fetch("http://a.test/old"), 70)`), "")
	old := c.Owner("Room", "a")
	c.Cut(old)
	defer c.Heal(old)
	time.Sleep(3 * time.Second)
	s.get(runs(feeds(""))) // the client learns that the owner is gone
	s.is("return (await inside(`await fetch('http://a.test/new'); return Response.json(ctx.storage.kv.get('k') ?? 0)`)).json()", "0")
	time.Sleep(time.Second)
	if seen, _ := o.state(); slices.Contains(seen, "/lost") || seen[len(seen)-1] != "/new" {
		return fmt.Errorf("the owner that is cut off has sent a fetch: %v", seen)
	}
	return nil
}

func TestAnOwnerThatIsCutOffSendsNoFetch(t *testing.T) {
	t.Parallel()
	if err := onCluster(t, ownerIsCutOff); err != nil {
		t.Error(err)
	}
}

func shardMovesUnderAStream(s site, c *nodetest.Cluster) error {
	stream := s.open(feed)
	time.Sleep(time.Second)
	began := time.Now()
	moved := make(chan time.Duration, 1)
	var text string
	go func() {
		text = drain(stream)
		moved <- time.Since(began)
	}()
	// The visitor leaves in the end. Otherwise Move would fail the test of the mutant.
	defer time.AfterFunc(35*time.Second, stream.Close).Stop()
	c.Move("Room", "a")
	if took := <-moved; took > 31*time.Second {
		return fmt.Errorf("the stream has held its shard for %v", took)
	}
	if !strings.HasPrefix(text, "! Error: The response has ended early") {
		return errors.New("the stream has ended with " + text)
	}
	s.want(feeds(""), "")
	return nil
}

func TestAShardMovesWhileAStreamIsOpen(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	if err := onCluster(t, shardMovesUnderAStream); err != nil {
		t.Error(err)
	}
}
