package main

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/ringfence/ringfence/bench"
	"github.com/ringfence/ringfence/bench/internal/parallel"
	"github.com/ringfence/ringfence/ring/util/freeport"
)

// The versions of the npm packages.
const (
	restateVersion    = "1.8.1"
	restateSDKVersion = "1.17.2"
)

//go:embed restate/service.mjs
var restateService []byte

//go:embed restate/config.toml
var restateConfig string

func restateSystem() *system {
	return &system{
		name: "restate", version: restateVersion, nodes: 1, conns: 256,
		settings: "1 server, no replication, its log fsynced; the workflow in 1 process of Node " +
			"with SDK " + restateSDKVersion + "; HTTP/1.1, a connection for each caller",
		start:  startRestate,
		copies: 1, synced: 1, extraWarmups: 2,
		does: map[string][]string{"steps": {""}},
	}
}

type restate struct {
	processes
	ingress string
	client  *http.Client
	drives  int
}

func installRestate(ctx context.Context, e env) (dir, binary string, _ error) {
	return fromNPM(ctx, e, "restate", restateVersion,
		"@restatedev/restate-server-*/bin/restate-server",
		"@restatedev/restate-server@"+restateVersion, "@restatedev/restate-sdk@"+restateSDKVersion)
}

func startRestate(ctx context.Context, e env) (_ cluster, err error) {
	node, err := exec.LookPath("node")
	if err != nil {
		return nil, missingf("restate %s needs Node, which is not installed", restateVersion)
	}
	dir, binary, err := installRestate(ctx, e)
	if err != nil {
		return nil, err
	}
	// The server asks GitHub for its latest release at each start, and no setting stops that.
	if all, err := net.Interfaces(); err != nil || !onlyLoopback(all) {
		return nil, missingf("restate %s would contact GitHub; run this in a network namespace "+
			"that has only loopback, as bench/README.md shows", restateVersion)
	}
	var fabric, admin, ingress, service string
	for _, a := range []*string{&fabric, &admin, &ingress, &service} {
		if *a, err = freeport.Addr(); err != nil {
			return nil, err
		}
	}
	config, script := filepath.Join(e.dir, "config.toml"), filepath.Join(e.dir, "service.mjs")
	text := strings.NewReplacer("FABRIC", fabric, "ADMIN", admin, "INGRESS", ingress).
		Replace(restateConfig)
	if err := errors.Join(os.WriteFile(config, []byte(text), 0o644),
		os.WriteFile(script, restateService, 0o644)); err != nil {
		return nil, err
	}
	r := &restate{ingress: ingress,
		client: &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 1024}}}
	defer func() {
		if err != nil {
			err = errors.Join(err, r.close())
		}
	}()
	for _, args := range [][]string{{node, script, dir, service},
		{binary, "--no-logo", "--config-file", config, "--base-dir", filepath.Join(e.dir,
			"data")}} {
		p, err := e.family.start(filepath.Base(args[0]), "", e.log, args[0], args[1:]...)
		if err != nil {
			return nil, err
		}
		r.processes = append(r.processes, p)
	}
	return r, r.register(ctx, admin, service)
}

func onlyLoopback(all []net.Interface) bool {
	return !slices.ContainsFunc(all, func(i net.Interface) bool {
		return i.Flags&net.FlagUp != 0 && i.Flags&net.FlagLoopback == 0
	})
}

// register tells the server of the workflow, and waits until runs succeed. There are enough of them
// to meet every partition.
func (r *restate) register(ctx context.Context, admin, service string) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	for _, p := range r.processes {
		go func() {
			<-p.ended
			cancel(fmt.Errorf("%s ended before it served: %w", p.name, p.howEnded()))
		}()
	}
	err := again(ctx, func(ctx context.Context) error {
		_, err := r.post(ctx, admin+"/deployments", `{"uri": "http://`+service+`"}`)
		if err != nil {
			return err
		}
		t := r.target()
		return parallel.Do(ctx, workers, 200, func(ctx context.Context, i int) error {
			return t.Do(ctx, bench.Op{Object: i})
		})
	})
	if err != nil {
		return errors.Join(context.Cause(ctx), err)
	}
	return nil
}

func (r *restate) post(ctx context.Context, to, body string) (string, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+to,
		strings.NewReader(body))
	if err != nil {
		return "", err
	}
	req.Header.Set("Content-Type", "application/json")
	res, err := r.client.Do(req)
	if err != nil {
		return "", err
	}
	defer res.Body.Close()
	b, err := io.ReadAll(res.Body)
	if err == nil && res.StatusCode/100 != 2 {
		err = fmt.Errorf("restate answers %s: %.200s", res.Status, b)
	}
	return string(b), err
}

func (r *restate) close() error {
	r.client.CloseIdleConnections()
	r.end()
	return nil
}

func (r *restate) open(context.Context, *workload, string) (bench.Target, error) {
	return r.target(), nil
}

func (r *restate) target() *restateTarget {
	r.drives++
	return &restateTarget{r: r, prefix: fmt.Sprintf("%s/Steps/run%d-", r.ingress, r.drives)}
}

// restateTarget runs one workflow for each operation. The reply comes when the run is done.
type restateTarget struct {
	r      *restate
	prefix string
	replies
}

func (t *restateTarget) Do(ctx context.Context, o bench.Op) error {
	n := strconv.Itoa(o.Object)
	got, err := t.r.post(ctx, t.prefix+n+"/run", n)
	t.expect(err != nil || got == strconv.Itoa(o.Object+stepsOfRun))
	return err
}

func (t *restateTarget) Verify(context.Context, *bench.Tally) (*bench.Check, error) {
	return t.check("every run returned the result of its steps"), nil
}

func (t *restateTarget) Close() error { return nil }
