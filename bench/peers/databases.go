package main

import (
	"context"
	"fmt"

	"github.com/ringfence/ringfence/bench"
	"github.com/ringfence/ringfence/bench/internal/parallel"
)

// openDatabases returns the target of sql-many or sql-many-cold. The first drive creates the
// databases, and later ones use them again. restart kills the servers and starts them with their
// data, which is the only way to close every database that both systems have.
func (w *workerd) openDatabases(ctx context.Context, wl *workload,
	restart func(context.Context) error) (bench.Target, error) {
	t := &workerdTarget{w: w, op: read, get: "select", keys: newKeys("many-", wl.load)}
	if len(w.databases) != wl.load.Objects {
		counts, err := w.incrementAll(ctx, t.keys, "update")
		if err != nil {
			return nil, err
		}
		w.databases = counts
	}
	t.before = w.databases

	if !wl.isCold() {
		// Creating so many takes so long that workerd has closed the first ones again.
		return t, parallel.Do(ctx, workers, len(t.before), func(ctx context.Context, i int) error {
			return t.Do(ctx, bench.Op{Object: i})
		})
	}

	ctx, cancel := context.WithTimeout(ctx, startTime)
	defer cancel()
	if err := restart(ctx); err != nil {
		return nil, fmt.Errorf("cannot restart the servers: %w", err)
	}
	// Only the objects are to be cold, so others open the connections and load the code.
	return t, parallel.Do(ctx, workers, len(t.before)/4, func(ctx context.Context, i int) error {
		return again(ctx, func(ctx context.Context) error {
			_, err := w.call(ctx, fmt.Sprint("warm-", i%workers), t.get, nil)
			return err
		})
	})
}
