package setupcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/ringfence/ringfence/node"
	"github.com/ringfence/ringfence/node/tokens"
	"github.com/ringfence/ringfence/node/wiring"
	"github.com/ringfence/ringfence/transport/secure"
	"github.com/ringfence/ringfence/transport/tcp"
)

const (
	day = 24 * time.Hour
	// authorityTime outlasts the cluster, because nothing renews an authority.
	authorityTime   = 100 * 365 * day
	certificateTime = 365 * day
	loginDays       = 90
)

// createKeys makes what a first server lacks of its certificates and secrets.
func (s *setup) createKeys(context.Context) error {
	// The certificate comes last, so an authority without one is from a run that was interrupted. A
	// new cluster never takes the authority that a refused join has left.
	if s.founds() || !s.Founded && !exists(filepath.Join(s.tlsDir(), "tls.crt")) {
		if err := os.RemoveAll(s.tlsDir()); err != nil {
			return err
		}
		id := secure.Identity{Cluster: s.host}
		id.Role, id.Name = tcp.RoleNode, "first"
		if id.Check() != nil { // the name is too long
			id.Cluster = "cluster"
		}
		if err := secure.NewAuthority(s.tlsDir(), id.Cluster, authorityTime); err != nil {
			return err
		}
		if err := secure.Issue(s.tlsDir(), s.tlsDir(), id, certificateTime); err != nil {
			return err
		}
	}
	return s.writeSecrets("", s.givenKeys)
}

// found makes the data directory of a new cluster, with the first token unless only a log
// could show it.
func (s *setup) found(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, s.timeout)
	defer cancel()
	cfg := node.Config{Data: s.data, TLS: s.tlsDir(), Shards: s.shards, Timing: s.timing,
		Logger: s.log}
	return foundCluster(ctx, cfg, s.createLogin, s.save) // the token must outlive a later failure
}

func (s *setup) createLogin(ctx context.Context, n *node.Node) error {
	if s.Self {
		return nil
	}

	t, _, err := tokens.Create(ctx, n.Client(), []string{n.Addr()},
		tokens.Spec{Name: nameOperator(), Role: tcp.RoleAdmin, Life: loginDays * day})
	if err != nil {
		return err
	}
	_, port := splitAddr(s.Listen)
	t.Addr = joinAddr(s.host, port)
	s.Login = t.Reveal()
	return nil
}

// foundCluster makes cfg.Data the directory of a new cluster of one. It calls fill while the node
// runs, and save after it has stopped. The directory appears only after both, so an interrupted run
// leaves no cluster that lacks the mark or their work.
func foundCluster(ctx context.Context, cfg node.Config,
	fill func(context.Context, *node.Node) error, save func() error) error {
	data, staged := cfg.Data, filepath.Join(filepath.Dir(cfg.Data), ".setup-node")
	if err := os.RemoveAll(staged); err != nil {
		return err
	}
	defer os.RemoveAll(staged)

	// Nobody else may reach this node. The ring learns the real address at the next start.
	cfg.Data, cfg.Listen = staged, "127.0.0.1:0"
	n, err := node.New(cfg)
	if err != nil {
		return err
	}
	running, stop := context.WithCancel(ctx)
	ended := make(chan error, 1)
	go func() {
		defer stop()
		ended <- n.Run(running)
	}()
	if err = storeMark(running, n); err == nil {
		err = fill(running, n)
	}
	stop()
	if err = cmp.Or(<-ended, err); err != nil {
		return fmt.Errorf("the cluster was not founded: %w; repeat the command", err)
	}

	if err := save(); err != nil {
		return err
	}
	if err := os.Remove(data); err != nil && !errors.Is(err, os.ErrNotExist) {
		return fmt.Errorf("%w; if it is a disk of its own, mount that at %s", err, filepath.Dir(data))
	}
	return renameDurably(staged, data)
}

func storeMark(ctx context.Context, n *node.Node) error {
	select {
	case <-n.Serving():
		return wiring.Of(n).StoreMark(ctx)
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// nameOperator returns the name of the first token.
func nameOperator() string {
	if name := os.Getenv("SUDO_USER"); secure.CheckName(name) == nil {
		return name
	}
	return "admin"
}
