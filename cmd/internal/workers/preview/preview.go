package preview

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/cmd/internal/shell/hook"
	"github.com/ringfence/ringfence/node/deploy"
	"github.com/ringfence/ringfence/node/deploy/plan"
	"github.com/ringfence/ringfence/node/overlay"
)

const (
	lifetime    = 30 * time.Minute // from the start; an update does not extend it
	startTime   = 2 * time.Minute
	requestTime = 30 * time.Second // of a request or a call
)

// Config describes the node that has the previews.
type Config struct {
	Dir       string         // for the copies; it is removed with all in it
	From      overlay.Config // the node's own address and certificates
	Classes   []actor.Class
	Authorize func(context.Context, actor.Access) error
	Engine    func(*slog.Logger) hook.Process // makes one for each preview
	Secrets   func(worker string) map[string]string
	Logger    *slog.Logger // gets nothing that the previewed code has made

	Lifetime time.Duration // for tests
}

// Previewer implements deploy.Previewer.
type Previewer struct {
	cfg     Config
	ctx     context.Context // ends with Run
	turn    chan struct{}   // holds a value during Start, and before Run
	current atomic.Pointer[session]
	events  events
	sockets atomic.Int64 // the last number
}

var _ deploy.Previewer = (*Previewer)(nil)

// New returns a Previewer, whose Start waits for Run.
func New() *Previewer {
	p := &Previewer{turn: make(chan struct{}, 1)}
	p.turn <- struct{}{}
	return p
}

// Run allows previews until ctx ends, and returns when the last has ended. Call it once, while the
// node holds the lock of its data: it first removes what a killed process has left in c.Dir.
func (p *Previewer) Run(ctx context.Context, c Config) {
	p.cfg, p.ctx = c, ctx
	p.removeCopies()
	<-p.turn
	<-ctx.Done()
	p.turn <- struct{}{}
	defer func() { <-p.turn }()
	p.Stop()
}

func (p *Previewer) removeCopies() {
	if err := os.RemoveAll(p.cfg.Dir); err != nil {
		p.cfg.Logger.Warn("cannot remove the copies of a preview", "error", err)
	}
}

// Start implements deploy.Previewer.
func (p *Previewer) Start(ctx context.Context, u *deploy.Upload) (*deploy.PreviewInfo, error) {
	ctx, cancel := context.WithTimeout(ctx, startTime)
	defer cancel()
	select {
	case p.turn <- struct{}{}:
		defer func() { <-p.turn }()
	case <-ctx.Done():
		return nil, fmt.Errorf("cannot start the preview: %w", ctx.Err())
	}
	if p.ctx.Err() != nil {
		return nil, errors.New("cannot start the preview: the node is stopping; use another one")
	}
	s := p.current.Load()
	if info := p.Info(); info == nil || info.Worker != u.Worker {
		p.Stop()
		p.events.clear()
		s = p.begin()
	}
	info, err := p.update(ctx, s, u)
	if err != nil {
		if s.ctx.Err() != nil {
			err = fmt.Errorf("cannot start the preview: %w", context.Cause(s.ctx))
		} else if s.info.Load() == nil {
			p.Stop()
		}
		return nil, p.events.hide(err)
	}
	return info, nil
}

func (p *Previewer) begin() *session {
	s := &session{events: &p.events, ready: make(chan struct{}), done: make(chan struct{}),
		sockets: map[int]*socket{}, bound: map[string]boundWorker{}}
	s.ctx, s.end = context.WithCancelCause(context.Background())
	life := cmp.Or(p.cfg.Lifetime, lifetime)
	s.ends = time.Now().Add(life)
	expiry := time.AfterFunc(life, func() { s.end(errors.New("its time is over")) })
	unlink := context.AfterFunc(p.ctx, func() { s.end(errors.New("the node is stopping")) })
	p.current.Store(s)
	go func() {
		defer close(s.done)
		defer expiry.Stop()
		defer unlink()
		s.end(s.run(&p.cfg))
		p.removeCopies()
		if s.info.Load() != nil {
			p.events.add(deploy.PreviewEvent{Kind: deploy.PreviewEnd,
				Text: "The preview has ended: " + context.Cause(s.ctx).Error() + "."})
		}
	}()
	return s
}

// update deploys to the preview's node, with the rules of a real deployment.
func (p *Previewer) update(ctx context.Context, s *session,
	u *deploy.Upload) (*deploy.PreviewInfo, error) {
	ctx, cancel := s.within(ctx, startTime)
	defer cancel()
	select {
	case <-s.ready:
	case <-ctx.Done():
		return nil, fmt.Errorf("cannot start the preview: %w", ctx.Err())
	}
	classes, err := p.deployAll(ctx, s, *u)
	if err != nil {
		return nil, err
	}
	info := &deploy.PreviewInfo{Worker: u.Worker, Ends: s.ends,
		Classes: append([]string{}, classes...)}
	s.info.Store(info)
	return info, nil
}

// deploy deploys one Worker, and returns the names in the cluster of its classes, sorted.
func (s *session) deploy(ctx context.Context, u *deploy.Upload, hosts []string,
	secrets map[string]string) ([]string, error) {
	r, err := deploy.Deploy(ctx, s.client, u, deploy.Options{AllowMissing: true, Hosts: hosts,
		Secrets: secrets})
	if e, ok := errors.AsType[*plan.LoadError](err); ok { // its process is no node of the cluster
		return nil, errors.New(e.Why)
	} else if err != nil {
		return nil, err
	}
	return slices.Sorted(maps.Values(r.Classes)), nil
}

// running returns the preview, if it has code and has not ended.
func (p *Previewer) running() (*session, error) {
	s := p.current.Load()
	if s == nil || s.ctx.Err() != nil || s.info.Load() == nil {
		return nil, deploy.ErrNoPreview
	}
	return s, nil
}

// Info implements deploy.Previewer.
func (p *Previewer) Info() *deploy.PreviewInfo {
	s, err := p.running()
	if err != nil {
		return nil
	}
	return s.info.Load()
}

// Call implements deploy.Previewer.
func (p *Previewer) Call(ctx context.Context, class, key, method string,
	arg json.RawMessage) (json.RawMessage, error) {
	s, err := p.running()
	if err != nil {
		return nil, err
	}
	ctx, cancel := s.within(ctx, requestTime)
	defer cancel()
	result, err := s.client.CallJSON(ctx, class, key, method, arg)
	if e, ok := errors.AsType[*actor.Error](err); ok && e.Code == actor.CodeUnknownClass {
		// The overlay's text advises a flag of `dev`.
		err = fmt.Errorf("the preview has no class %.100q; choose one of %q", class,
			s.info.Load().Classes)
	}
	if len(result) == 0 && err == nil {
		result = []byte("null")
	}
	return p.events.hideJSON(result), p.events.hide(err)
}

// Events implements deploy.Previewer.
func (p *Previewer) Events(after int) []deploy.PreviewEvent { return p.events.since(after) }

// Stop implements deploy.Previewer.
func (p *Previewer) Stop() {
	if s := p.current.Load(); s != nil {
		s.end(errors.New("it was stopped"))
		<-s.done
	}
}
