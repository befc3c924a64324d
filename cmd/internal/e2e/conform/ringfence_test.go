//go:build slow

package conform

import (
	"context"
	"encoding/json"
	"log/slog"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"

	jsprogram "github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/cmd/internal/shell/hook"
	_ "github.com/ringfence/ringfence/cmd/workers"
	"github.com/ringfence/ringfence/node"
	"github.com/ringfence/ringfence/node/deploy"
	"github.com/ringfence/ringfence/node/wiring"
	"github.com/ringfence/ringfence/ring/util/freeport"
	"github.com/ringfence/ringfence/transport/client"
	"github.com/ringfence/ringfence/transport/web"
)

// startNode deploys a project to a node in this process, as `dev` would. That is much quicker.
func startNode(t *testing.T, p project) target {
	dir := p.join()
	if p.kind != "own" || p.date != "" {
		dir = p.copyFiles(t)
	}
	built, err := hook.Workers.Build(t.Context(), hook.Project{Dir: dir, Dev: true,
		Engine: jsprogram.Engine(*engine), NodeJS: *nodeJS}, nil)
	must(t, err)
	if built.Upload.Vars["ORIGIN"] != nil {
		built.Upload.Vars["ORIGIN"], _ = json.Marshal(startOrigin(t))
	}

	log := slog.New(slog.NewTextHandler(newLog(t), &slog.HandlerOptions{Level: slog.LevelWarn}))
	workers := hook.Workers.Start(hook.Config{ShowErrors: true, Dev: true, Logger: log,
		NodeJS: *nodeJS})
	t.Cleanup(workers.Close)
	listen, err := freeport.Addr()
	must(t, err)
	cfg := node.Config{Data: t.TempDir(), Listen: listen, Gossip: "127.0.0.1:0",
		Shards: 1, Replicas: 1, Timing: "slow", Logger: log}
	wiring.ConfigOf(&cfg).Workers = workers.Follower()
	n, err := node.New(cfg, workers.Classes()...)
	must(t, err)
	workers.Node(n.Client(), wiring.Of(n).Tail())
	ctx, stop := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() {
		if err := n.Run(ctx); err != nil {
			t.Error(err)
		}
		stop()
	})
	t.Cleanup(func() { stop(); running.Wait() })
	select {
	case <-n.Ready():
	case <-ctx.Done():
		t.FailNow()
	}

	c, err := client.Dial(ctx, []string{n.Addr()}, &client.Options{Logger: log})
	must(t, err)
	t.Cleanup(func() { c.Close() })
	_, err = deploy.Deploy(ctx, c, built.Upload, deploy.Options{Dev: true, Secrets: built.Secrets})
	must(t, err)
	config := web.Config{Client: c, Logger: log}
	workers.Web(&config, wiring.Of(n).Tail(), nil)
	handler, err := web.NewHandler(config)
	must(t, err)
	server := httptest.NewServer(handler)
	t.Cleanup(server.Close)
	return target{url: server.URL}
}

// A testLog is shown if the test fails. It may be written to after the test's end.
type testLog struct {
	mu    sync.Mutex
	text  strings.Builder
	grown chan struct{}
}

func newLog(t *testing.T) *testLog {
	l := &testLog{grown: make(chan struct{}, 1)}
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("the log:\n%.20000s", l)
		}
	})
	return l
}

func (l *testLog) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	select {
	case l.grown <- struct{}{}:
	default:
	}
	return l.text.Write(b)
}

func (l *testLog) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.String()
}
