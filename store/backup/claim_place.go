package backup

import (
	"context"
	"slices"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/shard"
)

// Stamp tells a bucket from its copies: it is when one log file has arrived there. URLs cannot do
// that. Two sites may reach one bucket by different ones, or have two directories of one name.
type Stamp struct {
	Token   shard.Token `msgpack:"token"`
	Number  uint64      `msgpack:"number"`
	Arrived int64       `msgpack:"arrived"`
}

// stampBack is how many files before the newest a stamp is taken. S3 may count whole seconds, and a
// copy of the newest file can arrive within the same one.
const stampBack = 10

// takeStamp returns the stamp of a file of the source, or zero if the bucket has none.
func (w *Writer) takeStamp(ctx context.Context, o *Origin) (Stamp, error) {
	source, err := ring.ParseClusterID(o.Cluster)
	if err != nil {
		return Stamp{}, nil
	}

	entries, err := newChain(files{w.bucket, source}).listNewest(ctx)
	if len(entries) == 0 {
		return Stamp{}, err
	}
	return entries[max(len(entries)-1-stampBack, 0)].stamp(), nil
}

func (e entry) stamp() Stamp { return Stamp{e.Token, e.Number, e.arrived.UnixMilli()} }

// hasStamp reports whether a stamp was taken in this very bucket.
func (c *chain) hasStamp(ctx context.Context, s Stamp) (bool, error) {
	entries, err := c.dir(ctx, Name{s.Token, s.Number})
	return slices.ContainsFunc(entries, func(e entry) bool { return e.stamp() == s }), err
}

// listNewest returns the log files of the last directory that has any. It needs no key.
func (c *chain) listNewest(ctx context.Context) ([]entry, error) {
	tokens, err := c.numbers(ctx, logsDir(c.cluster))
	if err != nil {
		return nil, err
	}

	for _, t := range slices.Backward(tokens) {
		thousands, err := c.numbers(ctx, tokenDir(c.cluster, shard.Token(t)))
		if err != nil {
			return nil, err
		}
		for _, k := range slices.Backward(thousands) {
			entries, err := c.dir(ctx, Name{shard.Token(t), k * perDir})
			if err != nil || len(entries) > 0 {
				return entries, err
			}
		}
	}
	return nil, nil
}
