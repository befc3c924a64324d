package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/ringfence/ringfence/bench"
)

// speedPage has the tables of --compute, --stores and --workflows.
const speedPage = "cmd/workers/speed.md"

// comparePair runs a comparison with one other system. It prints the rows, and with --write puts
// their table into a part of speedPage.
func comparePair[Row any](ctx context.Context, o *options, part string,
	measure func(context.Context, *options, env) ([]Row, error),
	format func([]Row, bench.Machine) string) (err error) {
	if o.page != "" {
		if _, err := fillParts(o.page, speedPage, [2]string{part}); err != nil {
			return err
		}
	}
	log, err := o.openLog()
	if err != nil {
		return err
	}
	defer log.Close()
	e := env{cache: o.cache, install: o.install, log: log, family: newFamily(), shards: o.shards,
		nodeJS: o.nodeJS}
	if e.dir, err = o.makeDir(); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(e.dir)) }()
	current, machine, err := o.prepareCurrent(ctx, e.dir)
	if err != nil {
		return err
	}
	e.binary = current.path

	rows, err := measure(ctx, o, e)
	if err != nil {
		return err
	}
	table := format(rows, machine)
	if o.asJSON {
		err = json.NewEncoder(os.Stdout).Encode(map[string]any{"machine": machine, "rows": rows})
	} else {
		_, err = fmt.Print(table)
	}
	if err != nil || o.page == "" {
		return err
	}
	page, err := fillParts(o.page, speedPage, [2]string{part, table})
	if err != nil {
		return err
	}
	return os.WriteFile(o.page, []byte(page), 0o644)
}

// measureInTurn returns the medians of some systems after a warm-up. They take turns, so that
// changes on the machine affect all.
func measureInTurn(o *options, systems int,
	measure func(system int, least time.Duration) (float64, error)) (medians []float64, _ error) {
	figures := make([][]float64, systems)
	for round := range o.runs + 1 {
		least := o.duration
		if round == 0 {
			least = o.warmup
		}
		for system := range figures {
			figure, err := measure(system, least)
			if err != nil {
				return medians, err
			}
			figures[system] = append(figures[system], figure)
		}
	}
	for _, all := range figures {
		medians = append(medians, findMedian(all[1:]))
	}
	return medians, nil
}

func findMedian(figures []float64) float64 {
	sorted := slices.Sorted(slices.Values(figures))
	return (sorted[(len(sorted)-1)/2] + sorted[len(sorted)/2]) / 2
}
