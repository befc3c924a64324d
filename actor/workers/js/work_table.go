package js

import (
	"maps"
	"slices"
	"sync"
	"sync/atomic"
)

// workTable finds the instances of a Runtime that may have work.
type workTable struct {
	requests                atomic.Int64 // to the Worker, from their start to the end of their work
	moving                  atomic.Int64 // the length of departures; readable without the lock
	stopping                atomic.Bool
	cutPromises, cutStreams atomic.Uint64

	mu         sync.Mutex                 // nothing is locked under it
	byShard    map[int]map[*instance]bool // the instances that have had work beyond a step
	departures map[int]*departure
	losses     losses
}

// noShard stands for the shard of a request to the Worker.
const noShard = -1

func (in *instance) shard() int {
	if in.object == nil {
		return noShard
	}
	shard, _ := in.object.host.Tenure()
	return shard
}

func (in *instance) countRequest(delta int64) {
	if in.object == nil {
		in.iso.rt.work.requests.Add(delta)
	}
}

// Requests returns how many requests to the Worker have not ended, even if they have responded.
// It includes those that are still telling objects of their end.
func (rt *Runtime) Requests() int { return int(rt.work.requests.Load()) }

// enlist adds the instance to the table, until it ends. The root of a facet joins it there.
func (in *instance) enlist() {
	if root := in.root(); root != in {
		root.enlist()
	}
	in.mu.Lock()
	defer in.mu.Unlock()
	if in.work.listed || in.life.Err() != nil {
		return
	}
	in.work.listed = true
	t, shard := &in.iso.rt.work, in.shard()
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.byShard == nil {
		t.byShard = map[int]map[*instance]bool{}
	}
	if t.byShard[shard] == nil {
		t.byShard[shard] = map[*instance]bool{}
	}
	t.byShard[shard][in] = true
}

// delist must be called with the lock of the instance held, after its life has ended.
func (in *instance) delist() {
	t := &in.iso.rt.work
	if in.work.listed {
		t.mu.Lock()
		defer t.mu.Unlock()
		delete(t.byShard[in.shard()], in)
	}
}

func (t *workTable) listShard(shard int) []*instance {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.Collect(maps.Keys(t.byShard[shard]))
}

func (t *workTable) listInstances() (all []*instance) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, instances := range t.byShard {
		all = slices.AppendSeq(all, maps.Keys(instances))
	}
	return all
}
