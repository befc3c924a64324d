package backup

import (
	"context"
	"fmt"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/shard"
)

// ReplayChanges yields the writes that lead from an earlier point to p in one shard, without reading
// a base snapshot. file is the number of their log file. Both points must have the shard.
//
// A key's earlier writes may be missing, but only if no [shard.Stamp] of its object lies between
// them and the next. It returns ErrGap if the log does not connect the points.
func (p *Point) ReplayChanges(ctx context.Context, from *Point, s ring.ShardID,
	keys []shard.ObjectRange, apply func(file uint64, ws []shard.Write) error) error {
	if int(s) >= min(len(p.Shards), len(from.Shards)) || p.Shards[s].Missing ||
		from.Shards[s].Missing {
		return fmt.Errorf("cluster %v has no shard %d at both restore points", p.Cluster, s)
	}
	start := from.needs[s].end
	if start.hash == p.needs[s].end.hash {
		return nil
	}

	since := &Mark{Settings: start.Settings, File: start.Log.File, Hash: start.hash}
	for _, x := range start.Log.Shards {
		since.Bytes = append(since.Bytes, x.Bytes)
	}
	rest := p.b.newPoint(p.needs[s].end)
	rest.needs[s].end = p.needs[s].end
	leads, err := p.b.leadsFrom(ctx, since, rest.Name.Number)
	if err != nil {
		return err
	}
	if !leads || !rest.continueShard(int(s), since) {
		return ErrGap
	}

	r := &replay{Point: rest, sel: Selection{Shards: []ring.ShardID{s}, Keys: keys}}
	r.apply = func(_ ring.ShardID, ws []shard.Write) error { return apply(r.file, ws) }
	return r.run(ctx)
}

// FileOf returns the number of the log file at which a restore point ends, or 0 if the bookmark
// belongs to another chain than p.
func (p *Point) FileOf(bookmark string) uint64 {
	w, ok := parseBookmark(bookmark)
	if !ok || w.checkCluster(p.Cluster) != nil || !p.b.has(w.name) {
		return 0
	}
	return w.name.Number
}
