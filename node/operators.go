package node

import (
	"context"
	"errors"
	"net"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/node/internal/changes"
	"github.com/ringfence/ringfence/node/internal/scope"
	"github.com/ringfence/ringfence/node/tokens"
	"github.com/ringfence/ringfence/node/vault"
	"github.com/ringfence/ringfence/transport/tcp"
)

// operators checks and logs what operators do. It implements deploy.Guard and frontend.Operators.
type operators struct {
	*scope.Guard
	changes *changes.Log
	uploads *vault.Client
}

// DeleteSecrets deletes those that wait for the uploads of a Worker, and its environment's name.
func (o operators) DeleteSecrets(ctx context.Context, worker string) error {
	keys, err := o.uploads.List(ctx, vault.HeldSecrets(worker))
	for _, key := range append(keys, vault.EnvironmentKey(worker)) {
		err = errors.Join(err, o.uploads.Put(ctx, key, nil))
	}
	return err
}

func (o operators) NoteChange(ctx context.Context, action, subject string) {
	o.changes.Note(ctx, action, subject)
}

// openOperators creates the list of tokens, and what depends on it.
func (n *Node) openOperators() (err error) {
	log := changes.New(component(n.log, "operator"))
	c := tokens.Config{
		Files:      n.security.files,
		Vault:      vault.NewClient(n.vault, vault.Cluster),
		Records:    n.engine,
		Settings:   n.cfg.wired().JoinSettings,
		Disconnect: func(refuse func(tcp.Principal) bool) { n.server.Load().Disconnect(refuse) },
		NoteChange: log.Note,
		Logger:     component(n.log, "security"),
	}
	_, port, _ := net.SplitHostPort(n.self.Addr)
	if n.cfg.ConsoleHost != "" {
		c.Addr = net.JoinHostPort(n.cfg.ConsoleHost, port)
	}
	if n.tokens, err = tokens.NewService(c); err != nil {
		return err
	}
	hasData := func(ctx context.Context, id actor.ID) (bool, error) {
		return n.admin.Objects().HasData(ctx, id) // which does not exist yet
	}
	uploads := vault.NewClient(n.vault, vault.Uploads)
	n.operators = operators{&scope.Guard{Tokens: n.tokens, ReadTable: n.workers.ReadTable,
		HasData: hasData, GoClasses: n.workers.ListGoClasses()}, log, uploads}
	n.workers.Protect(n.operators, n.cfg.ConsoleHost)
	return nil
}
