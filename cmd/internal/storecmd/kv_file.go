package storecmd

import (
	"context"
	"fmt"
	"iter"

	"github.com/ringfence/ringfence/actor/workers/stores/kv"
	"github.com/ringfence/ringfence/cmd/internal/shell"
)

// kvFile is the input of a `kv bulk` command. Commands read it twice, to check it first.
type kvFile struct {
	a    *shell.App
	path string
	read func(*kv.BulkReader) iter.Seq2[kv.Entry, error]
}

// countItems checks the file, and prints its warnings.
func (k kvFile) countItems(ctx context.Context) (count int, _ error) {
	warnings, err := k.visitItems("checking", func(kv.Entry) error {
		count++
		return context.Cause(ctx)
	})
	for _, warning := range warnings {
		fmt.Fprintf(k.a.Err, "Warning: %s, %s\n", k.path, warning)
	}
	return count, err
}

// visitItems reads the file once, and shows its progress unless verb is empty.
func (k kvFile) visitItems(verb string, visit func(kv.Entry) error) (warnings []string, _ error) {
	f, err := openText(k.path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	show, stop := showProgress(k.a, verb != "", verb+" "+k.path)
	defer stop()
	r, shown := kv.NewBulkReader(f), f.Percent()
	for e, err := range k.read(r) {
		if err == nil {
			err = visit(e)
		}
		if err != nil {
			return nil, err
		}
		if percent := f.Percent(); percent != shown {
			shown = percent
			show("%s %s: %d %%", verb, k.path, percent)
		}
	}
	return r.Warnings, nil
}

// visitGroups visits the file's keys, as many at a time as one write takes.
func (k kvFile) visitGroups(verb string, visit func(keys []string) error) error {
	var batch kv.Batch
	flush := func() error {
		var keys []string
		for _, e := range batch.Entries {
			keys = append(keys, e.Key)
		}
		batch = kv.Batch{}
		return visit(keys)
	}
	_, err := k.visitItems(verb, func(e kv.Entry) error {
		for !batch.Add(e) {
			if err := flush(); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil || len(batch.Entries) == 0 {
		return err
	}
	return flush()
}
