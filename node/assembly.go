package node

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"reflect"
	"runtime/debug"
	"slices"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/codec"
	"github.com/ringfence/ringfence/actor/host"
	"github.com/ringfence/ringfence/actor/host/limit"
	"github.com/ringfence/ringfence/actor/host/post"
	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/actor/sqlite/resources"
	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/node/access"
	"github.com/ringfence/ringfence/node/admin"
	"github.com/ringfence/ringfence/node/control"
	"github.com/ringfence/ringfence/node/internal/backup"
	"github.com/ringfence/ringfence/node/internal/bootstrap"
	"github.com/ringfence/ringfence/node/internal/clockwatch"
	"github.com/ringfence/ringfence/node/internal/frontend"
	"github.com/ringfence/ringfence/node/internal/garbage"
	"github.com/ringfence/ringfence/node/internal/handover/build"
	"github.com/ringfence/ringfence/node/internal/overlap"
	"github.com/ringfence/ringfence/node/internal/peers"
	"github.com/ringfence/ringfence/node/overlay"
	"github.com/ringfence/ringfence/node/vault"
	"github.com/ringfence/ringfence/node/wiring"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/util/memory"
	"github.com/ringfence/ringfence/store/shard"
	"github.com/ringfence/ringfence/transport"
	"github.com/ringfence/ringfence/transport/client"
	"github.com/ringfence/ringfence/transport/client/inner"
	"github.com/ringfence/ringfence/transport/tcp"
	"github.com/ringfence/ringfence/transport/web/origin"
)

// New opens the data directory and the ports. Errors name what is wrong and the remedy. If the
// caller does not call Run, it must call Close.
func New(cfg Config, classes ...actor.Class) (*Node, error) {
	if err := cfg.fill(); err != nil {
		return nil, err
	}
	n := &Node{cfg: cfg, log: cfg.Logger, serving: make(chan struct{}), times: admin.NewTimes()}
	n.nodeSlot = wiring.NewNodeSlot(wiredNode{n})
	n.stopping = make(chan struct{})
	n.known, n.workBegins = new(known), make(chan struct{})
	n.known.clock = clockwatch.New(cfg.findTimeOfDay(), n.known.compareClock)
	var err error
	objects := func(id actor.ID) actor.Ref { return n.client.Object(id.Class, id.Key) }
	opts := host.Options{
		Logger:    component(n.log, "host"),
		Skim:      skim,
		Authorize: cfg.Authorize,
		Reserved:  access.Reserved,
		// A user may have to deploy the code that deletes, or run it by a cron trigger.
		Essential: []string{access.ClassTable, access.ClassFile, access.ClassVault,
			binding.ClassCron},
		Objects:        objects,
		MaxActivations: cfg.MaxActivations,
		Processes:      processes{n},
		Code:           codeOf(classes, cfg.wired().Workers),
		Measured:       n.times.Event,
		Cluster:        func() ring.ClusterID { return n.known.Cluster() },
		ShardOf:        func(id actor.ID) ring.ShardID { return n.known.shardOf(id) },
		Shards:         func() int { return n.known.engine.Identity().Shards },
		ClockIsFar:     func() bool { return n.known.clockIsFar() },
		ClockIsUnsafe:  n.known.clockIsUnsafe,
		IsUpgraded:     func() bool { return n.known.floor() >= ring.Format080 },
		WorkBegins:     n.workBegins,
		WorkWaits:      func() bool { return n.backup.HoldsWork() },
		Disk: func() (limit.Disk, bool) {
			d := n.known.engine.Disk()
			return limit.Disk{Free: d.Free, Reserve: d.Reserve}, d.Total > 0
		},
		StoreLags: func() bool { return n.known.engine.IsFlushing() },
		BackupLags: func(ctx context.Context) bool {
			d := n.known.driver.Load()
			return d != nil && d.LogsFill(ctx)
		},
	}
	opts.Find = func(ctx context.Context, q actor.Query) ([]actor.Found, error) {
		return n.client.Find(ctx, q)
	}
	if cfg.wired().From == nil { // copies have no history, and that of their sources is not theirs
		opts.Bookmarks = func() host.Bookmarks { return n.rewinds.Bookmarks() }
	}
	if cfg.SQLMemory > 0 {
		resources.SetBudget(int64(cfg.SQLMemory))
	}
	if cfg.wired().Machine == nil {
		resources.SetTempDir(cfg.Data)
		opts.TempDir, opts.LargeEvent = cfg.Data, garbage.Restrain
		opts.Memory = memory.ReadLimits()
	}
	if cfg.wired().From != nil {
		has := func(class string) bool { return n.host.HasClass(class) }
		o := client.Options{Logger: component(n.log, "overlay"), TLS: cfg.wired().From.TLS,
			Token: cfg.wired().From.Token, Net: cfg.dial()}
		if n.overlay, err = overlay.New(*cfg.wired().From, has, &o); err != nil {
			return nil, err
		}
		defer func() {
			if err != nil {
				n.overlay.Close()
			}
		}()
		opts.Fetch, opts.NoAutostart = n.overlay.Fetch, !n.overlay.Fires()
	}
	n.workers, n.vault = n.newWorkers(classes), vault.NewService(forVault{wiredNode{n}})
	hosted := slices.Concat(classes, n.workers.Classes(), []actor.Class{vault.Class()})
	if n.host, err = host.New(hosted, opts); err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			n.closeUnusedHost()
		}
	}()
	if n.security, err = openSecurity(&n.cfg); err != nil {
		return nil, err
	}
	if err = n.listen(); err != nil {
		return nil, err
	}
	if err = n.open(classes); err != nil {
		return nil, errors.Join(err, n.closeListeners())
	}
	return n, nil
}

// component returns the logger for one part of a node.
func component(log *slog.Logger, name string) *slog.Logger { return log.With("component", name) }

// skim checks an argument before it is decoded.
func skim(e codec.Encoding, t reflect.Type, b []byte) error {
	return transport.ValidateFor(t, e == codec.EncodingJSON, b)
}

// open opens the data directory, checks it against the flags, and creates the components that exist
// before Run.
func (n *Node) open(classes []actor.Class) (err error) {
	b, err := n.cfg.backup()
	if err != nil {
		return err
	}
	if n.self.Boot, err = newBoot(); err != nil {
		return err
	}
	if err := n.openEngine(); err != nil {
		return err
	}
	defer func() {
		if err != nil {
			err = errors.Join(n.explainEnd(err), n.engine.Close())
		}
	}()
	engine := n.engine
	if n.cfg.wired().Machine == nil {
		resources.SetTempRoom(func(bytes uint64) bool {
			d := engine.Disk()
			return d.Total == 0 || d.Free >= d.Reserve+bytes
		})
	}
	id := n.engine.Identity()
	if err := n.cfg.check(id); err != nil {
		return err
	}
	if err := n.checkClaim(); err != nil {
		return err
	}
	n.self.ID = id.Node
	n.log = n.log.With("node", n.self.ID)
	n.security.log = component(n.log, "security")
	if err := n.chooseNetwork(); err != nil {
		return err
	}
	if n.cfg.AdvertiseGossip, err = advertiseGossip(&n.cfg, n.self.Addr); err != nil {
		return err
	}
	if err := bootstrap.NameRestored(n.engine); err != nil {
		return err
	}
	if n.bootstrap, err = bootstrap.Open(n.engine, component(n.log, "bootstrap")); err != nil {
		return err
	}
	n.refusals = &peers.Refusals{Logger: component(n.log, "peers"), Keep: func(b []byte) error {
		return n.engine.PutRecord(peers.RecordRefused, b)
	}}
	if b, ok, err := n.engine.Record(peers.RecordRefused); err != nil {
		return err
	} else if ok {
		if err := n.refusals.Resume(b); err != nil {
			component(n.log, "node").Warn("cannot read the record of refused messages",
				"error", err)
		}
	}
	n.known.engine, n.known.bootstrap = n.engine, n.bootstrap
	n.overlaps = overlap.NewWatcher(n.self.ID, n.known, component(n.log, "node"))
	n.inbound = &inbound{known: n.known, refusals: n.refusals}
	b.Node = n.self.ID
	b.Boot = n.self.Boot
	b.Ring = n.known.Ring
	b.Logger = component(n.log, "backup")
	if b.Succession, err = n.openSuccession(); err != nil {
		return err
	}
	n.backup = backup.New(b)
	n.rewinds = n.newRewinds()
	n.healer = n.newHealer()
	n.build = build.New(program(), classes)
	if i := slices.IndexFunc(classes, isFamily); i >= 0 {
		f := hosting.ClassOf(classes[i]).Options().Family
		n.work, n.noteStop = f.Work, f.NoteStop
	}
	if err = n.openOperators(); err != nil {
		return err
	}
	if n.admin, err = n.newAdmin(classes); err != nil {
		return err
	}
	n.workers.SetObjects(n.admin.Objects())
	n.workers.SetTail(n.host.Tail())
	n.workers.SetRunGuard(n.cfg.wired().RunGuard)
	n.loadErrors()
	var relay func(uint64, *host.Call) bool
	if n.overlay != nil {
		relay = n.overlay.Relay
	}
	n.frontend = frontend.New(frontend.Config{
		Node:    n.self.ID,
		Version: Version,
		Host:    n.host,
		Owners:  n.known,
		Members: n.inbound,
		Request: n.requests(),
		Logger:  component(n.log, "frontend"),

		FindRunner: n.findRunner,
		Relay:      relay,
		Operators:  n.operators,
	})
	o := client.Options{Logger: component(n.log, "client"), Net: n.cfg.dialMember(), TLS: n.cfg.TLS}
	*inner.OptionsOf(&o) = inner.Options{Local: n.frontend.Local(), Chain: host.Chain,
		Waiting: host.Waiting, Cause: host.Cause}
	n.client, err = client.New(&o)
	return err
}

func newBoot() (ring.BootID, error) {
	var b [8]byte
	if _, err := rand.Read(b[:]); err != nil {
		return 0, fmt.Errorf("cannot generate a boot ID: %w", err)
	}
	return ring.BootID(binary.LittleEndian.Uint64(b[:]) | 1), nil
}

func (n *Node) newAdmin(classes []actor.Class) (*admin.Admin, error) {
	pages, err := origin.New(n.cfg.Origins)
	if err != nil {
		return nil, err
	}
	restored, err := bootstrap.WasRestored(n.engine)
	if err != nil {
		return nil, err
	}
	pages.AnyUser = n.cfg.admitsOtherUsers()
	described := n.cfg.wired().Described
	if described == nil {
		described = classes
	}
	return admin.New(admin.Config{
		Node:        n.self.ID,
		Addr:        n.self.Addr,
		HTTPAddr:    advertiseHTTP(n.httpLn, n.self.Addr),
		Version:     Version,
		AdminToken:  n.cfg.AdminToken,
		NewestToken: n.security.adminToken(),
		HTTPTLS:     n.security.site.Config(),
		Origins:     pages,
		ClockIsFar:  n.known.clockIsFar,
		Build:       n.build,
		Expect:      n.cfg.BootstrapExpect,
		ClusterName: n.cfg.ClusterName,
		Classes:     classes,
		Described:   slices.DeleteFunc(slices.Clone(described), isFamily),
		Stock:       n.cfg.wired().Stock,
		Client:      func() *client.Client { return n.client },
		Data:        n.engine,
		Host:        n.host,
		Changes:     n.host,
		Rewinds:     n.rewinds,
		Work:        n.host,
		Holds: func(s ring.ShardID) (*host.Holds, *actor.Error) {
			return n.host.OpenHolds(s)
		},
		Workers:   n.workers,
		Vault:     n.vault,
		Tokens:    n.tokens,
		Guard:     n.operators.Guard,
		ChangeLog: n.operators.changes,
		Preview:   n.cfg.wired().Preview,
		Notices:   n.host.Notices,
		Bundler:   n.cfg.wired().Bundler,
		Refusals:  n.refusals,
		Times:     n.times,
		Serving:   n.serving,
		Unready:   n.cfg.wired().Unready,
		Ring:      n.known.Ring,
		View:      n.known.View,
		Failure:   n.failed,
		Logger:    component(n.log, "admin"),
		Copy:      func(s ring.ShardID) shard.Reader { return n.engine.StateReader(s.Group()) },
		Groups: func() admin.Groups {
			if d := n.known.driver.Load(); d != nil {
				return d
			}
			return nil
		},
		Peers: func() admin.Peers {
			if p := n.inbound.peers.Load(); p != nil {
				return p
			}
			return nil
		},
		Zone: n.cfg.Zone,
		Zones: func() ring.Zones {
			if c := n.inbound.control.Load(); c != nil {
				return c.Zones()
			}
			return nil
		},
		Applied: func(ctx context.Context) (map[ring.GroupID]uint64, error) {
			return n.known.driver.Load().Applied(ctx)
		},
		Network:      func() tcp.Stats { return n.server.Load().Stats() },
		Expires:      n.security.expires(),
		Certificates: n.security.states,
		CheckWeb:     n.cfg.wired().CheckWeb,

		Files:         n.healer.Describe,
		IsRebuilt:     n.engine.IsRebuilt(),
		IsNew:         func() bool { return control.IsNew(n.engine) },
		NoteReady:     func() error { return control.NoteReady(n.engine) },
		ReadMark:      n.readMark,
		Reporting:     n.listReporting,
		Rebalancing:   n.reportRebalancing,
		DelayedMoves:  n.listDelayedMoves,
		Backup:        n.backup.Status,
		CheckBackup:   n.backup.CheckChoice,
		BackupEnded:   n.backup.Ended,
		BackupUnset:   n.cfg.Backup == "" && n.cfg.wired().Machine == nil,
		Insecure:      n.cfg.Insecure,
		FailedAlarms:  n.host.FailedAlarms,
		CheckUpgraded: func() error { return n.checkFormat(ring.Format080) },
		SyncedMethods: n.host.SyncedMethods,
		NoteExport:    n.host.NoteExport,
		Web:           n.cfg.wired().WebMetrics,
		OtherClusters: n.overlaps.List,
		Restored:      restored || n.engine.Restored(), // the latter until Run has founded it

		Queues: func() admin.Queues {
			return admin.Queues{Mailboxes: n.host.Mailboxes(), CPU: n.host.CPU(),
				Backlogs: n.host.Backlogs()}
		},
	}), nil
}

// program returns the version of the main module, for display.
func program() string {
	if info, ok := debug.ReadBuildInfo(); ok {
		return info.Main.Version
	}
	return ""
}

// findRunner implements frontend.Config.FindRunner.
func (n *Node) findRunner(ctx context.Context, s ring.ShardID, class, method string) bool {
	h := n.handover.Load()
	method, _ = post.Method(method)
	return h != nil && h.GiveToRunner(ctx, s, class, method)
}
