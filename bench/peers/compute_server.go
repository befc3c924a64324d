package main

import (
	"context"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/cmd/workers/wrangler"
	"github.com/ringfence/ringfence/node/deploy"
)

//go:embed workerd/compute.capnp
var computeConfig string

// engineServer runs a project on one engine.
type engineServer struct {
	*workerd
	objects *workerd // the same server without the Worker's host
	env     env
	engine  string
	node    *ringfence         // nil for workerd
	counts  map[string][]int64 // of each caller's counter, by row
	starts  int                // the number of Workers that measureStart has made

	isRelease bool
}

func (s *engineServer) String() string {
	if s.isRelease {
		return "the last release's " + s.engine
	}
	return s.engine
}

func installLibraries(ctx context.Context, e env) (dir string, err error) {
	id := fmt.Sprintf("%08x", crc32.ChecksumIEEE(fmt.Append(nil, computePackages)))
	dir, _, err = fromNPM(ctx, e, "libraries", id, ".package-lock.json", computePackages...)
	return dir, err
}

// bundle returns the one bundle that all engines run.
func (p project) bundle(ctx context.Context, e env) (*deploy.Upload, error) {
	dir, err := installLibraries(ctx, e)
	if err != nil {
		return nil, err
	}
	dir = filepath.Join(dir, p.name)
	if err := p.write(dir); err != nil {
		return nil, err
	}
	read, err := wrangler.Read(wrangler.Options{Dir: dir})
	if err != nil {
		return nil, err
	}
	return read.Bundle()
}

// write saves the code and the Wrangler file.
func (p project) write(dir string) error {
	type object = map[string]any
	config := object{"name": p.name, "main": "worker.js", "compatibility_date": "2026-01-01",
		"limits": object{"cpu_ms": 300_000},
		"define": object{"process.env.NODE_ENV": `"production"`}}
	if len(p.classes) > 0 {
		var bindings []object
		for name, class := range p.classes {
			bindings = append(bindings, object{"name": name, "class_name": class})
		}
		config["durable_objects"] = object{"bindings": bindings}
		config["migrations"] = []object{
			{"tag": "v1", "new_sqlite_classes": slices.Sorted(maps.Values(p.classes))}}
	}
	if p.loads {
		config["worker_loaders"] = []object{{"binding": "LOADER"}}
		config["services"] = []object{
			{"binding": "SERVICE", "service": p.name, "entrypoint": "Echo"}}
	}
	if err := json.Unmarshal([]byte("{"+p.stores+"}"), &config); err != nil {
		return err
	}

	text, err := json.Marshal(config)
	return errors.Join(err, os.MkdirAll(dir, 0o755),
		os.WriteFile(filepath.Join(dir, "worker.js"), p.code, 0o644),
		os.WriteFile(filepath.Join(dir, "wrangler.json"), text, 0o644))
}

// serve starts workerd or one node with a bundle of p.
func (p project) serve(ctx context.Context, e env, engine string, u deploy.Upload) (_ *engineServer,
	err error) {
	if e.dir, err = os.MkdirTemp(e.dir, engine); err != nil {
		return nil, err
	}
	s := &engineServer{env: e, engine: engine, counts: map[string][]int64{}}
	if engine == onWorkerd {
		s.workerd, err = p.serveInWorkerd(ctx, e, &u)
		s.objects = s.workerd
		return s, err
	}
	e.shards = 2 // an idle node uses CPU time for each shard
	if s.node, err = startRingfenceNodes(ctx, e, 1); err != nil {
		return nil, err
	}
	s.workerd = newWorkerd(s.node.web[0])
	s.objects = &workerd{addrs: s.addrs, client: s.client}
	s.processes, s.node.worker = s.node.processes, s.workerd
	if err := s.deploy(ctx, u); err != nil {
		return nil, errors.Join(err, s.close())
	}
	return s, nil
}

func (p project) serveInWorkerd(ctx context.Context, e env, u *deploy.Upload) (*workerd, error) {
	if p.stores != "" {
		if err := p.write(e.dir); err != nil {
			return nil, err
		}
		return startWrangler(ctx, e)
	}

	var modules, classes, bindings, flags []string
	for name, code := range u.Wasm {
		file := fmt.Sprint(len(modules), ".wasm")
		if err := os.WriteFile(filepath.Join(e.dir, file), code, 0o644); err != nil {
			return nil, err
		}
		modules = append(modules,
			fmt.Sprintf("(name = %q, wasm = embed %q)", path.Clean(name), file))
	}
	for name, class := range p.classes {
		classes = append(classes,
			fmt.Sprintf("(className = %q, uniqueKey = %q, enableSql = true)", class, name))
		bindings = append(bindings,
			fmt.Sprintf("(name = %q, durableObjectNamespace = %q)", name, class))
	}
	if p.loads {
		flags = []string{"--experimental"}
		bindings = append(bindings, `(name = "LOADER", workerLoader = ())`,
			`(name = "SERVICE", service = (name = "main", entrypoint = "Echo"))`)
	}
	config := strings.NewReplacer("MODULES", strings.Join(modules, ", "),
		"CLASSES", strings.Join(classes, ", "),
		"BINDINGS", strings.Join(bindings, ", ")).Replace(computeConfig)
	return serveInWorkerd(ctx, e, config, u.Code, flags...)
}

// deploy gives the node a Worker on the server's engine, and sends it a first request.
func (s *engineServer) deploy(ctx context.Context, u deploy.Upload) error {
	u.Engine, s.host = program.Engine(s.engine), u.Worker+".test"
	_, err := deploy.Deploy(ctx, s.node.cl, &u,
		deploy.Options{By: "peers", Hosts: []string{s.host}})
	if err == nil {
		_, err = s.call(ctx, "probe", "echo", nil)
	}
	return err
}

func (s *engineServer) close() error {
	if s.node != nil {
		return s.node.close()
	}
	return s.workerd.close()
}
