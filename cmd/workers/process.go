package workers

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"sync"
	"sync/atomic"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/tail"
	"github.com/ringfence/ringfence/actor/workers/js"
	"github.com/ringfence/ringfence/actor/workers/serve"
	"github.com/ringfence/ringfence/actor/workers/stores/trigger"
	"github.com/ringfence/ringfence/actor/workers/workflow"
	"github.com/ringfence/ringfence/cmd/internal/shell/hook"
	"github.com/ringfence/ringfence/cmd/internal/workers/mail"
	"github.com/ringfence/ringfence/cmd/internal/workers/mail/inbox"
	"github.com/ringfence/ringfence/node/deploy"
	"github.com/ringfence/ringfence/transport/client"
	"github.com/ringfence/ringfence/transport/gateway"
	"github.com/ringfence/ringfence/transport/ports"
	"github.com/ringfence/ringfence/transport/subscription"
	"github.com/ringfence/ringfence/transport/web"
	"github.com/ringfence/ringfence/transport/web/drain"
	"github.com/ringfence/ringfence/transport/web/handshake"
	"github.com/ringfence/ringfence/transport/web/location"
)

// process is the engine of a node or gateway.
type process struct {
	*js.Runtime
	cfg      hook.Config
	follower *deploy.Follower
	triggers *trigger.Process
	client   atomic.Pointer[client.Client] // of the web port; set before its first request
	node     atomic.Pointer[client.Client] // nil in a gateway
	events   atomic.Pointer[tail.Hub]      // nil in a gateway
	outbox   *tail.Outbox                  // used only in a gateway
	tracer   atomic.Pointer[js.Tracer]
	clock    atomic.Pointer[func() bool]   // see SetClockCheck
	upgrade  atomic.Pointer[func() error]  // see SetUpgradeCheck
	own      atomic.Pointer[ports.Cluster] // see isOwnPort
	copied   atomic.Pointer[ports.Cluster]
	gateway  func() *gateway.Gateway // for the sockets of code that has no web port

	workflows *workflow.Process
	inbox     *inbox.Inbox // nil unless cfg.Dev
	bounces   *mail.Bounces

	stop    context.CancelFunc
	running sync.WaitGroup
}

func (linked) Start(c hook.Config) hook.Process {
	p := &process{cfg: c, follower: deploy.NewFollower(c.Logger)}
	machine, _ := os.Hostname() // it is only for people
	p.outbox = tail.NewOutbox(fmt.Sprintf("%.64s", cmp.Or(machine, "unknown")), c.Secrets)
	p.gateway = sync.OnceValue(func() *gateway.Gateway { return gateway.New(p.findNodeClient()) })
	var parent *js.Runtime
	if c.Parent != nil {
		parent = c.Parent.(*process).Runtime
		p.cfg.Unconfined = c.Parent.(*process).cfg.Unconfined
	}
	config := js.Config{Source: p.follower, Memory: c.Memory, Logger: c.Logger,
		Budget: c.Budget, Parent: parent, NodeObjects: p.findNodeObject, Trace: p.trace,
		Objects: p.object, ShowSecrets: c.ShowErrors, FetchAllow: c.FetchAllow, AI: c.AI,
		LocalSockets: c.LocalSockets, IsOwnPort: p.isOwnPort, NodeJS: c.NodeJS, Dial: p.dial,
		EmailDomains: c.EmailDomains, Offline: c.Offline, OnCacheDelete: p.follower.SpreadCacheDeletion,
		CheckUpgraded: p.CheckUpgraded, PreviewDatabases: c.PreviewDatabases,
		Unconfined: p.cfg.Unconfined}
	p.bounces = &mail.Bounces{Address: c.EmailBounces, Domains: c.EmailDomains, Cluster: p}
	if c.Dev { // even with a relay: copied objects have the addresses of real people
		p.inbox = inbox.New(cmp.Or(c.Logger, slog.Default()))
		config.EmailRelay = p.inbox
		config.EmailDomains = []string{"*"}
	} else if c.EmailRelay != nil {
		p.bounces.Relay = c.EmailRelay
		config.EmailRelay = &mail.HoldGuard{Relay: p.bounces, Check: p.checkHold}
	}
	p.Runtime = js.New(config)
	p.tracer.Store(new(serve.NewTracer(p.configureTraces(nil))))
	p.triggers = &trigger.Process{Table: p.follower, Run: p.runTrigger, Dev: c.Dev,
		SkipCopied: c.SkipCopied}
	p.workflows = &workflow.Process{Triggers: p.triggers, Table: p.follower, Replays: c.Replays,
		IsShortOfMemory: p.IsShortOfMemory}
	if c.NoTriggers {
		p.triggers.Run = refuseTrigger
	}
	p.follower.SetEngine(p)
	if c.Dev {
		p.follower.AnnounceDev()
	}
	ctx, stop := context.WithCancel(context.Background())
	p.stop = stop
	if parent == nil {
		p.running.Go(func() { p.LimitGarbage(ctx) })
	}
	return p
}

func (p *process) Close() {
	p.stop()
	p.running.Wait()
	p.Runtime.Close()
}

// CheckSandbox decides whether the process accepts a Worker with a loader. A replay of runs accepts
// it anywhere, so that a machine without a sandbox can deploy. Its loads still fail there.
func (p *process) CheckSandbox() error {
	if p.cfg.Unconfined || p.cfg.NoTriggers {
		return nil
	}
	return p.Runtime.CheckSandbox()
}

func (p *process) object(id actor.ID) actor.Ref { return p.client.Load().Object(id.Class, id.Key) }

func (p *process) Follower() *deploy.Follower { return p.follower }

func (p *process) Node(c *client.Client, events *tail.Hub) {
	p.node.Store(c)
	events.Secrets = p.cfg.Secrets
	p.events.Store(events)
	p.tracer.Store(new(serve.NewTracer(p.configureTraces(events))))
}

func (p *process) findNodeClient() *client.Client { return cmp.Or(p.node.Load(), p.client.Load()) }

func (p *process) findNodeObject(id actor.ID) actor.Ref {
	return p.findNodeClient().Object(id.Class, id.Key)
}

// dial implements handshake.Dial.
func (p *process) dial(ctx context.Context, id actor.ID,
	r subscription.Open) (handshake.End, *subscription.Opened, error) {
	return p.gateway().Dial(ctx, id, r)
}

func (p *process) trace(e js.ServiceEvent) (*slog.Logger, func(context.Context, int, error)) {
	return (*p.tracer.Load())(e)
}

// configureTraces sends the records of requests to a node's tail, or to the outbox and the log
// if events is nil.
func (p *process) configureTraces(events *tail.Hub) serve.Config {
	log := p.cfg.Logger
	if events != nil {
		return serve.Config{Logger: log, Secrets: p.cfg.Secrets, Record: events.Add,
			Watched: events.On}
	}
	return serve.Config{Logger: log, Secrets: p.cfg.Secrets,
		Record: func(r *tail.Record, keep bool) {
			p.logRequest(r)
			p.outbox.Add(r, keep)
		},
		Watched: func() bool {
			return p.outbox.On() || log.Enabled(context.Background(), slog.LevelInfo)
		}}
}

func (p *process) Web(c *web.Config, events *tail.Hub, d *drain.Drain) {
	p.client.Store(c.Client)
	w := p.configureTraces(events)
	w.Runtime, w.Pick, w.Next = p.Runtime, p.follower.Pick, c.Pages
	w.ShowErrors, w.TrustedProxies, w.Drain = p.cfg.ShowErrors, p.cfg.Proxies, d
	w.ProxyHeaders = p.cfg.ProxyHeaders
	w.Locate = p.cfg.Locate
	if p.cfg.Dev {
		w.DevWorkers = p.follower
		w.DevPaths = p.serveInbox
		w.Assumed = location.Placeholder
	}
	if c.Pages != nil { // the program's own pages come before a Worker without hosts
		w.Pick = p.follower.PickByHost
	} else {
		w.Next = http.HandlerFunc(p.refuseUnrouted)
	}
	c.Pages, c.TrustedProxies = serve.New(w), p.cfg.Proxies
	c.ProxyHeaders = p.cfg.ProxyHeaders
	c.IsPage = func(r *http.Request) bool { return w.Pick(r) != nil }
}

// refuseUnrouted answers a request that no Worker gets. Before the first table nobody knows that,
// and caches and search engines would believe a 404.
func (p *process) refuseUnrouted(w http.ResponseWriter, r *http.Request) {
	if p.follower.Sites() != nil {
		http.NotFound(w, r)
		return
	}
	w.Header().Set("Retry-After", "1")
	http.Error(w, "the deployments cannot be read yet", http.StatusServiceUnavailable)
}

// logRequest writes the access log of a gateway. The log has the console's lines already.
func (p *process) logRequest(r *tail.Record) {
	if r.Kind == "request" || r.Kind == "call" {
		log := p.cfg.Logger
		if r.Trace != "" {
			log = log.With("trace_id", r.Trace)
		}
		log.Info("a request has ended", "worker", r.Class, "method", r.Method,
			"path", "/"+r.Key, "outcome", r.Outcome, "run_us", r.Run, "host", r.Host,
			"status", r.Status)
	}
}
