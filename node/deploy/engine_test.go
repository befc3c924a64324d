package deploy

import (
	"context"
	"encoding/json"
	"errors"
	"reflect"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/node/deploy/plan"
)

// Request serves the packed files.
func (p *packed) Request(_ context.Context, _, _ string, body []byte) ([]byte, error) {
	q, err := decode[request](body)
	if err != nil {
		return nil, err
	}
	return actor.Marshal(&response{Data: p.files[q.Hash], Size: len(p.files[q.Hash])})
}

func mustPack(t *testing.T, u Upload) *packed {
	t.Helper()
	p, err := u.pack()
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func TestEngineIsPartOfTheVersion(t *testing.T) {
	code := []byte("export default {}")
	want := hashOf([]byte(`{"code":"` + hashOf(code) + `"` + sixMarks + "}"))
	for engine, isSame := range map[program.Engine]bool{"": true, program.QuickJS: true,
		program.V8: false} {
		if got := mustPack(t, Upload{Code: code,
			Engine: engine}).manifest; (got == want) != isSame {
			t.Errorf("%q: got %s, and a version without an engine has %s", engine, got, want)
		}
	}
}

func TestModulesAreFilesOfTheVersion(t *testing.T) {
	module := []byte("\x00asm")
	for _, assets := range []*Assets{nil, {Files: map[string][]byte{"/a": []byte("a")}}} {
		u := Upload{Worker: "w", Code: []byte("code"), Engine: program.V8, Assets: assets,
			Wasm: map[string][]byte{"./a.wasm": module, "./b.wasm": module}}
		p := mustPack(t, u)
		got, err := Download(t.Context(), p, "w", &plan.Version{Manifest: p.manifest})
		if err != nil || !reflect.DeepEqual(*got, u) {
			t.Errorf("got %+v, %v; want %+v", got, err, u)
		}
		code, err := (&asker{sender: p}).code(t.Context(), p.manifest)
		if err != nil || code.Engine != program.V8 || string(code.Code) != "code" ||
			!reflect.DeepEqual(code.Wasm, u.Wasm) || (code.Assets == nil) != (assets == nil) ||
			assets != nil && len(code.Assets.Files) != 1 {
			t.Errorf("got %+v, %v", code, err)
		}

		var old struct { // the fields in which 0.3.0 finds the files
			Code   string
			Assets struct{ Files map[string]string }
		}
		if err := json.Unmarshal(p.files[p.manifest], &old); err != nil {
			t.Fatal(err)
		}
		if old.Assets.Files["wasm:./a.wasm"] != hashOf(module) ||
			!strings.HasPrefix(string(p.files[old.Code]), v8Guard) {
			t.Errorf("0.3.0 would delete the module, or run the code: %+v", old)
		}
	}
	for want, u := range map[string]Upload{
		"use --engine v8":  {Engine: program.QuickJS, Wasm: map[string][]byte{"a": module}},
		"at most 32 MiB":   {Wasm: map[string][]byte{"a": module, "b": make([]byte, maxWasmBytes)}},
		"is not an engine": {Engine: "V8"},
	} {
		if err := u.Check(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestUnfitMembersRefuseAnEngine(t *testing.T) {
	for want, m := range map[string]member{
		"node n at a cannot run V8": {NoV8: "cannot run V8: install it"},
	} {
		m.Node, m.Addr, m.Workers = "n", "a", true
		cluster := senderFunc(func(name string) (*response, error) {
			if name != requestList && name != requestMembers {
				t.Errorf("%s: it has sent %s", want, name)
			}
			return &response{Members: []member{m}}, nil
		})
		_, err := Deploy(t.Context(), cluster,
			&Upload{Worker: "w", Wasm: map[string][]byte{"a": nil}}, Options{})
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

// exporter is an Engine whose programs all export the class Room.
type exporter struct {
	Engine
	noV8 error
}

func (e exporter) FindV8() (string, error) { return "v24.16.0", e.noV8 }

func (exporter) Load(context.Context, *program.Program) (program.Exports, error) {
	return program.Exports{Classes: []string{"Room"}}, nil
}

func TestProcessChecksWhatTheCommandCouldNot(t *testing.T) {
	missing := errors.New("no Node.js")
	for _, c := range []struct {
		kind    plan.Kind
		classes []string
		noV8    error
		want    string
	}{
		{plan.KindDeploy, []string{"Room"}, nil, ""},
		{plan.KindDeploy, []string{"Room", "LIMIT"}, nil, "exports no class LIMIT"},
		{plan.KindDeploy, nil, missing, "no Node.js"},
		{plan.KindRollback, nil, missing, "no Node.js"},
		{plan.KindPutSecret, nil, missing, ""},
	} {
		code := &program.Program{Engine: program.V8, Classes: map[string]program.Class{}}
		for _, name := range c.classes {
			code.Classes[name] = program.Class{Export: name}
		}
		p := &plan.Pending{Names: plan.Names{Tags: map[string]string{"w/v8": "a"}},
			Worker: &plan.Worker{Name: "w", Split: plan.Split{Stable: "a"},
				History: []plan.Deployment{{Kind: c.kind}}}}
		err := (&Follower{engine: exporter{noV8: c.noV8}}).loadProgram(t.Context(), p, code, false)
		if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%+v: got %v", c, err)
		}
	}
}
