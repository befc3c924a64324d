package main

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/ringfence/ringfence/bench/internal/parallel"
	"github.com/ringfence/ringfence/cmd/workers/wrangler"
	"github.com/ringfence/ringfence/node/deploy"
)

//go:embed workerd/stores.js
var storesJS []byte

const storesConfig = `{"name": "stores", "main": "stores.js", "compatibility_date": "2026-01-01",
	"kv_namespaces": [{"binding": "KV", "id": "kv"}],
	"d1_databases": [{"binding": "DB", "database_name": "db", "database_id": "db"}]}`

// storeRepeats is the number of operations in one request, so that Wrangler's slow HTTP proxy
// counts little.
const storeRepeats = 20

// storeLoad is an operation of stores.js with a number of callers.
type storeLoad struct {
	name, what string
	callers    int
}

var storeLoads = []storeLoad{
	{"get", "KV get", 16},
	{"list", "KV list of 100 keys", 16},
	{"put", "KV put", 16},
	{"put", "KV put", 1},
	{"select", "D1 SELECT by primary key", 16},
	{"update", "D1 UPDATE of one row", 16},
	{"update", "D1 UPDATE of one row", 1},
	{"batch", "D1 batch of ten updates", 16},
}

// storeRate has the median rates of a load.
type storeRate struct {
	Work      string  `json:"work"`
	Callers   int     `json:"callers"`
	Ringfence float64 `json:"ringfence_per_s"`
	Wrangler  float64 `json:"wrangler_per_s"`
}

const storesMethod = "" +
	"method: one KV namespace and one D1 database, each with 1,000 values of 100 bytes; a\n" +
	"  request makes 20 operations in sequence\n"

func storesBlock(rows []storeRate) block {
	g := grid{{"operations per second", "callers", "Ringfence", "Wrangler", "ratio"}}
	for _, r := range rows {
		g.add(r.Work, strconv.Itoa(r.Callers), number(r.Ringfence), number(r.Wrangler),
			number(r.Ringfence/r.Wrangler))
	}
	return block{notes: wranglerNotes + storesMethod, table: g, textColumns: 1}
}

// measureStores runs the same project under Wrangler and on three nodes.
func measureStores(ctx context.Context, o *options, e env) (rows []storeRate, _ error) {
	starting, cancel := context.WithTimeout(ctx, startTime+installTime)
	defer cancel()
	u, err := bundleStores(e.dir)
	if err != nil {
		return nil, err
	}
	theirs, err := startWrangler(starting, e)
	if err != nil {
		return nil, err
	}
	defer theirs.close()
	r, err := startRingfenceNodes(starting, e, 3)
	if err != nil {
		return nil, err
	}
	defer r.close()
	if _, err := deploy.Deploy(starting, r.cl, u, deploy.Options{By: "peers"}); err != nil {
		return nil, err
	}
	// Requests go to all nodes in turn, so the figures do not depend on the owner of a store.
	systems := [2][]*workerd{1: {theirs}}
	for _, addr := range r.web {
		w := newWorkerd(addr)
		defer w.close()
		systems[0] = append(systems[0], w)
	}
	for _, servers := range systems {
		if _, err := servers[0].call(starting, "fill", "1", nil); err != nil {
			return nil, fmt.Errorf("cannot fill the stores: %w", err)
		}
	}
	for _, l := range storeLoads {
		o.say("%s, callers: %d", l.what, l.callers)
		rates, err := measureInTurn(o, 2, func(system int, least time.Duration) (float64, error) {
			return l.measureRate(ctx, systems[system], least)
		})
		if err != nil {
			return nil, fmt.Errorf("cannot measure %s: %w", l.name, err)
		}
		rows = append(rows, storeRate{l.what, l.callers, rates[0], rates[1]})
	}
	return rows, nil
}

func bundleStores(dir string) (*deploy.Upload, error) {
	if err := errors.Join(os.WriteFile(filepath.Join(dir, "stores.js"), storesJS, 0o644),
		os.WriteFile(filepath.Join(dir, "wrangler.json"), []byte(storesConfig), 0o644)); err != nil {
		return nil, err
	}
	p, err := wrangler.Read(wrangler.Options{Dir: dir})
	if err != nil {
		return nil, err
	}
	return p.Bundle()
}

// measureRate starts requests for a time, and returns the operations per second until the last
// request has ended.
func (l storeLoad) measureRate(ctx context.Context, servers []*workerd,
	least time.Duration) (float64, error) {
	var requests atomic.Int64
	began := time.Now()
	err := parallel.Do(ctx, l.callers, l.callers, func(ctx context.Context, _ int) (err error) {
		for err == nil && time.Since(began) < least {
			w := servers[int(requests.Add(1))%len(servers)]
			_, err = w.call(ctx, l.name, strconv.Itoa(storeRepeats), nil)
		}
		return err
	})
	return float64(requests.Load()*storeRepeats) / time.Since(began).Seconds(), err
}
