package backup

import (
	"context"
	"fmt"
	"math"
	"slices"

	"github.com/ringfence/ringfence/ring"
)

// inventory is all files of a backup, and the faults that show without reading the log files.
type inventory struct {
	files  []listed
	faults []error
	chains []*Backup
}

type listed struct {
	path   string
	size   int64
	counts bool    // it is no leftover
	chain  *Backup // of a log file that counts
	log    ref     // zero for the files of bases
	base   *base   // nil for log files
	hash   *hash   // of a part, as its index has it
}

func (b *Backup) inventory(ctx context.Context) (all inventory, err error) {
	if all.chains, err = b.chains(ctx); err != nil {
		return all, err
	}
	all.faults = slices.Clone(b.beyond)
	for _, t := range b.tokens {
		entries, err := b.ofToken(ctx, t, 0)
		if err != nil {
			return all, err
		}
		for _, e := range entries {
			c := chainOf(all.chains, e.name())
			all.files = append(all.files, listed{path: logPath(b.cluster, e.ref), size: e.size,
				counts: c != nil, chain: c, log: e.ref})
		}
	}
	shards := make([]inventory, len(b.bases))
	err = forEach(ctx, len(shards), func(ctx context.Context, s int) error {
		return b.listBases(ctx, ring.ShardID(s), all.chains, &shards[s])
	})
	if err != nil {
		return all, err
	}
	for _, s := range shards {
		all.files, all.faults = append(all.files, s.files...), append(all.faults, s.faults...)
	}
	for _, c := range all.chains {
		first := c.head.Log.File.Number // before the oldest base, retention may be at work
		for _, f := range all.files {
			if f.counts && f.base != nil && c.has(f.base.start) {
				first = min(first, max(f.base.start.Number, c.fork+1))
			}
		}
		if err := c.markCutFiles(ctx, first); err != nil {
			return all, err
		}
		holes, err := c.holes(ctx, first)
		if err != nil {
			return all, err
		}
		all.faults = append(holes, all.faults...)
	}
	err = b.addCopyFaults(ctx, &all)
	return all, err
}

// holes returns one fault for each run of log files that the chain lacks, from a number on.
func (c *chain) holes(ctx context.Context, first uint64) (faults []error, _ error) {
	var last error
	run := 0
	for n := first; n <= c.head.Log.File.Number; n++ {
		_, err := c.entry(ctx, c.nameOf(n))
		switch {
		case isFault(err):
			last, run = err, run+1
		case err != nil:
			return nil, err
		case run > 0:
			last = c.withTime(ctx, n-1, last)
			if run > 1 {
				last = fmt.Errorf("%w; the %d before it cannot be used either", last, run-1)
			}
			faults, run = append(faults, last), 0
		}
	}
	if run > 0 {
		faults = append(faults, last)
	}
	return faults, nil
}

func (b *Backup) listBases(ctx context.Context, s ring.ShardID, chains []*Backup,
	into *inventory) error {
	bases, err := b.basesOf(ctx, s)
	if err != nil {
		return err
	}
	for _, x := range bases {
		if err := b.readIndex(ctx, x); err != nil {
			return err
		}
		entries, err := b.listParts(ctx, x)
		if err != nil {
			return err
		}
		counts := chainOf(chains, x.start) != nil && !x.unfinished()
		for _, e := range entries {
			f := listed{path: x.dir + "/" + e.Name, size: e.Size, base: x}
			if i, ok := parseNumber(e.Name); ok && x.index != nil &&
				i < uint64(len(x.index.Parts)) {
				f.hash = &x.index.Parts[i].Hash
			}
			f.counts = counts && (f.hash != nil || e.Name == indexName)
			into.files = append(into.files, f)
		}
		if counts && x.fault != nil {
			into.faults = append(into.faults, x.fault)
		}
	}
	_, faults, err := b.baseFor(ctx, b.head.Log, s, math.MaxUint64)
	for _, why := range faults {
		if !slices.Contains(into.faults, why) {
			into.faults = append(into.faults, why)
		}
	}
	return err
}
