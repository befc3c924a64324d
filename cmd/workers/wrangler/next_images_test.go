package wrangler

import (
	"slices"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/node/deploy"
)

const (
	emptyWasm  = "\x00asm\x01\x00\x00\x00"
	drawsImage = `
		throw await WebAssembly.instantiate(yoga).catch(e => e)`
)

func TestImagesOfNextDoNotSelectV8(t *testing.T) {
	const file = "next/dist/compiled/@vercel/og/yoga.wasm"
	enter(t, files{"node_modules/" + file: emptyWasm,
		"src/index.ts": `import yoga from "../node_modules/` + file + `?module"` + drawsImage})
	project, built := build(t, Options{})
	form, uploaded := mustReadForm(t, makeFormWithYoga(t, `globalThis.openNextVersion = "3"`))

	for _, p := range []*Project{project, form} {
		same(t, slices.Contains(p.Warnings, nextImagesNeedV8), true)
	}
	for _, u := range []*deploy.Upload{built, rebundle(t, built, nil), uploaded} {
		same(t, u.Engine, program.Engine(""))
		_, err := tryLoad(t, u)
		says(t, err, "use --engine v8")
	}
}

func TestImagesOfNextAreRealOnV8(t *testing.T) {
	f := makeFormWithYoga(t, `globalThis.openNextVersion = "3"`)
	f.Engine = program.V8
	p, u := mustReadForm(t, f)
	same(t, len(u.Wasm), 1)
	same(t, slices.Contains(p.Warnings, nextImagesNeedV8), false)
}

func TestYogaOutsideNextSelectsV8(t *testing.T) {
	_, u := mustReadForm(t, makeFormWithYoga(t, ""))
	same(t, u.Engine, program.V8)
}

func makeFormWithYoga(t *testing.T, code string) *Form {
	name := strings.Repeat("a1", 20) + "-yoga.wasm?module"
	f := makeForm(t, "", `import yoga from "./`+name+`"; `+code+drawsImage)
	f.Modules[name] = Module{"application/wasm", []byte(emptyWasm)}
	return f
}
