package suite

import (
	"context"
	"fmt"
	"time"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/ringfence/ringfence/bench"
	"github.com/ringfence/ringfence/bench/internal/classes"
	"github.com/ringfence/ringfence/bench/internal/parallel"
	"github.com/ringfence/ringfence/ring/util/sleep"
)

func joinWorkload() Workload {
	l := bench.Load{
		Callers: 256,
		Objects: 50_000,
		Payload: 1024,
		Reads:   0.75,
		Rate:    1000,
		Window:  15 * second,
		Warmup:  2 * second,
	}
	long, short := Options{Load: l}, Options{Load: l}
	short.Objects, short.Window, short.Warmup = 10_000, 6*second, second
	return Workload{Name: "join",
		Summary: "a node joins under load: moved data, time, effect on callers",
		Nodes:   3, Faults: true, Alone: true, Metrics: true,
		Default: long, Short: short,
		Text: "--objects states of --payload bytes are written. Then callers make --rate " +
			"calls a second in an open loop, and a third of --duration after the start a " +
			"node joins. The cluster is balanced when no shard moves any more, and every " +
			"node owns at least half and at most five quarters of an equal share. The moved " +
			"bytes are those of snapshots, as the nodes count them. The minimum is the new " +
			"node's share of all replicas of the keys and states. " + twinText,
		run: runJoin}
}

func runJoin(ctx context.Context, e *Env, o Options) (*bench.Result, error) {
	t, err := newTwins(ctx, e.Cluster, o.Load)
	if err != nil {
		return nil, err
	}
	j := joining{e: e, t: t, calm: o.Window / 3}
	h := e.hooks()
	h.During = j.during
	r, err := e.drive(ctx, t, o.Load, h)
	if err != nil {
		return r, err
	}
	r.Figures, err = j.figures(r)
	return r, err
}

// joining measures how one node joins.
type joining struct {
	e    *Env
	t    *twins
	calm time.Duration

	took   time.Duration // time until the cluster was balanced
	moved  float64       // bytes
	gained int           // replicas on nodes that had none of their shard before
	owners int           // shards with a new owner
	shards int
	copies int // replicas per shard
	nodes  int // after the join
}

func (j *joining) during(ctx context.Context, s *bench.Stage) error {
	s.Begin("calm")
	if err := sleep.For(ctx, j.calm); err != nil {
		return err
	}
	before, err := j.places(ctx)
	if err != nil {
		return err
	}
	const sent = "ringfence_snapshot_sent_bytes_total"
	earlier, err := j.e.metric(ctx, j.e.Nodes.Addrs(), sent)
	if err != nil {
		return err
	}
	s.Begin("joining")
	began := time.Now()
	addr, err := j.e.Nodes.Add(ctx)
	if err != nil {
		return err
	}
	s.Mark("%s joins", j.e.name(addr))
	addrs := j.e.Nodes.Addrs()
	if err := j.e.whole(ctx, addrs, true); err != nil {
		return err
	}
	j.took, j.nodes = time.Since(began), len(addrs)
	s.Mark("balanced")
	s.Begin("balanced")
	if err := sleep.For(ctx, j.calm); err != nil {
		return err
	}
	later, err := j.e.metric(ctx, addrs, sent)
	if err != nil {
		return err
	}
	j.moved = later - earlier
	after, err := j.places(ctx)
	if err != nil {
		return err
	}
	j.compare(before, after)
	return nil
}

// place is the location of a shard.
type place struct {
	owner    string
	replicas map[string]bool
}

// places returns the places of all shards. It finds them through objects on these shards.
func (j *joining) places(ctx context.Context) (map[uint32]place, error) {
	s, err := j.e.status(ctx)
	if err != nil {
		return nil, err
	}
	j.shards, j.copies = s.Shards, s.Replicas
	all := map[uint32]place{}
	for from, step := 0, 4*s.Shards; from < j.t.load.Objects && len(all) < s.Shards; from += step {
		batch := make([]place, min(step, j.t.load.Objects-from))
		shards := make([]uint32, len(batch))
		err := parallel.Do(ctx, 16, len(batch), func(ctx context.Context, i int) error {
			w, err := j.e.where(ctx, classes.Twin, j.t.keys.of(from+i))
			if err != nil {
				return err
			}
			p := place{w.Owner.ID, map[string]bool{}}
			for _, r := range w.Replicas {
				p.replicas[r.ID] = true
			}
			batch[i], shards[i] = p, w.Shard
			return nil
		})
		if err != nil {
			return nil, err
		}
		for i, p := range batch {
			all[shards[i]] = p
		}
	}
	if len(all) < s.Shards {
		return nil, fmt.Errorf(
			"%d objects cover only %d of %d shards: want more objects", j.t.load.Objects, len(all),
			s.Shards,
		)
	}
	return all, nil
}

func (j *joining) compare(before, after map[uint32]place) {
	for shard, now := range after {
		was := before[shard]
		if was.owner != now.owner {
			j.owners++
		}
		for r := range now.replicas {
			if !was.replicas[r] {
				j.gained++
			}
		}
	}
}

// figures compares what was moved with the minimum.
func (j *joining) figures(r *bench.Result) ([]bench.Figure, error) {
	size := 0
	for i := range j.t.load.Objects {
		value, err := msgpack.Marshal(classes.TwinState{Version: 1, Data: j.t.data(i, 1)})
		if err != nil {
			return nil, err
		}
		size += len(classes.Twin) + len(j.t.keys.of(i)) + len("state") + len(value)
	}
	// The new node's share is an equal part of all copies. If there were fewer nodes than copies,
	// it gets a copy of every shard.
	share := min(1, float64(j.copies)/float64(j.nodes))
	least := share * float64(size)
	figures := []bench.Figure{
		newFigure("time to balance", ms(j.took), "ms"),
		newFigure("bytes moved", j.moved, "B"),
		newFigure("least possible", least, "B"),
		newFigure("bytes moved / least possible", j.moved/least, ""),
		newFigure("replicas moved / least possible",
			float64(j.gained)/(share*float64(j.shards)), ""),
		newFigure("objects with a new owner", 100*float64(j.owners)/float64(j.shards), "%"),
	}
	if len(r.Phases) == 3 && r.Phases[0].P99 > 0 {
		figures = append(figures, newFigure("p99 calm", float64(r.Phases[0].P99)/1000, "ms"),
			newFigure("p99 while it joins", float64(r.Phases[1].P99)/1000, "ms"),
			newFigure("p99 while it joins / calm",
				float64(r.Phases[1].P99)/float64(r.Phases[0].P99), ""))
	}
	return figures, nil
}
