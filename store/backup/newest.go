package backup

import (
	"context"
	"slices"

	"github.com/ringfence/ringfence/store/shard"
)

// walkBack calls visit for the log files of all chains, newest first, until that returns false. It
// only lists, so it needs no key.
func (f files) walkBack(ctx context.Context, visit func(entry) bool) error {
	c := newChain(f)
	tokens, err := c.numbers(ctx, logsDir(f.cluster))
	if err != nil {
		return err
	}

	for _, t := range slices.Backward(tokens) {
		thousands, err := c.numbers(ctx, tokenDir(f.cluster, shard.Token(t)))
		if err != nil {
			return err
		}
		for _, k := range slices.Backward(thousands) {
			entries, err := c.dir(ctx, Name{shard.Token(t), k * perDir})
			if err != nil {
				return err
			}
			for _, e := range slices.Backward(entries) {
				if !visit(e) {
					return nil
				}
			}
		}
	}
	return nil
}

// findNewest returns the last log file that the bucket lists. It is zero if there is none.
func (f files) findNewest(ctx context.Context) (newest entry, _ error) {
	err := f.walkBack(ctx, func(e entry) bool {
		newest = e
		return false
	})
	return newest, err
}

// findOldest returns the first log file that the bucket lists. It is zero if there is none.
func (f files) findOldest(ctx context.Context) (entry, error) {
	c := newChain(f)
	tokens, err := c.numbers(ctx, logsDir(f.cluster))
	if err != nil {
		return entry{}, err
	}

	for _, t := range tokens {
		thousands, err := c.numbers(ctx, tokenDir(f.cluster, shard.Token(t)))
		if err != nil {
			return entry{}, err
		}
		for _, k := range thousands {
			entries, err := c.dir(ctx, Name{shard.Token(t), k * perDir})
			if err != nil {
				return entry{}, err
			} else if len(entries) > 0 {
				return entries[0], nil
			}
		}
	}
	return entry{}, nil
}
