package nodetest

import (
	"testing"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/js"
	"github.com/ringfence/ringfence/node/deploy"
	"github.com/ringfence/ringfence/store/backup/bucket"
	"github.com/ringfence/ringfence/store/restore"
)

// Workers are the settings of a cluster whose nodes have --workers.
type Workers struct {
	Bucket  bucket.Bucket
	Lease   string
	Without map[string]bool // by --listen: the nodes that start without it
	Classes []actor.Class
	// Sources, if not nil, has the Follower of each node's engine, by --listen. The test runs them.
	Sources map[string]*deploy.Follower
}

func (w *Workers) cluster(t *testing.T) *Cluster {
	var engines []*js.Runtime
	t.Cleanup(func() {
		for _, rt := range engines {
			rt.Close()
		}
	})
	return &Cluster{t: t, classes: w.Classes, bucket: w.Bucket, lease: w.Lease,
		prepare: func(m *member) []actor.Class {
			m.wired().Workers = nil
			if w.Without[m.cfg.Listen] {
				return nil
			}
			m.wired().Workers = deploy.NewFollower(m.cfg.Logger)
			source := m.wired().Workers
			if w.Sources != nil {
				source = deploy.NewFollower(m.cfg.Logger)
				w.Sources[m.cfg.Listen] = source
			}
			rt := js.New(js.Config{Source: source, Isolates: 1, Logger: m.cfg.Logger})
			source.SetEngine(rt)
			engines = append(engines, rt)
			return []actor.Class{rt.Class()}
		}}
}

// Start is the package's Start.
func (w *Workers) Start(t *testing.T, n int) *Cluster {
	t.Helper()
	c := w.cluster(t)
	c.form(n, shards/2)
	return c
}

// Restore is StartRestored.
func (w *Workers) Restore(t *testing.T, cfg restore.Config) *Cluster {
	t.Helper()
	return w.cluster(t).startRestored(t, cfg)
}

// LogOf returns the end of the log of node i.
func (c *Cluster) LogOf(i int) string { return c.member(i).log.String() }
