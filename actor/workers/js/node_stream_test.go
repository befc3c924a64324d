package js_test

import (
	"crypto/sha256"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"testing"

	"github.com/evanw/esbuild/pkg/api"

	"github.com/ringfence/ringfence/actor/workers/jstest"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

var streamsRecord = flag.Bool("streams.record", false,
	"let TestStreamAnswersAreThoseOfNode write the answers of Node.js anew")

// streamAnswers has a digest of what Node.js 22 observes in each program, by seed.
const streamAnswers = "testdata/streams/answers.txt"

const streamPrograms = 2000

func digestOfAnswer(answer string) string {
	return fmt.Sprintf("%.4x", sha256.Sum256([]byte(answer)))
}

func readStreamAnswers(t *testing.T) []string {
	text, err := os.ReadFile(streamAnswers)
	if err != nil {
		t.Fatal(err)
	}
	return strings.Fields(string(text))
}

// checkStreamPrograms runs the first programs of testdata/streams.
func checkStreamPrograms(t *testing.T, count int) {
	built := api.Build(api.BuildOptions{EntryPoints: []string{"testdata/streams/worker.js"},
		Bundle: true, Format: api.FormatESModule, External: []string{"node:*", "cloudflare:*"}})
	if len(built.Errors) > 0 {
		t.Fatal(built.Errors[0].Text, built.Errors[0].Location)
	}
	code := string(built.OutputFiles[0].Contents)
	w := jstest.New(t, code+"export class Test extends Programs {}")

	for seed, want := range readStreamAnswers(t)[:count] {
		var got string
		if err := w.Ref("Test/a").Call(t.Context(), "run", seed, &got); err != nil {
			t.Fatal(seed, err)
		}
		if digestOfAnswer(got) != want {
			t.Errorf("compare with `node testdata/streams/node.mjs %d | tail -1`:\n%s", seed+1, got)
		}
	}
}

func TestSomeStreamsAnswerAsNodeDoes(t *testing.T) { checkStreamPrograms(t, 40) }

func TestStreamsAnswerAsNodeDoes(t *testing.T) {
	slowtest.Only(t)
	checkStreamPrograms(t, streamPrograms)
}

func TestStreamAnswersAreThoseOfNode(t *testing.T) {
	slowtest.Step(t, "streams")
	out, err := exec.CommandContext(t.Context(), "node", "testdata/streams/node.mjs",
		strconv.Itoa(streamPrograms)).Output()
	if err != nil {
		t.Fatal(err)
	}

	var digests []string
	for line := range strings.Lines(string(out)) {
		digests = append(digests, digestOfAnswer(strings.TrimSuffix(line, "\n")))
	}
	if *streamsRecord {
		text := strings.Join(digests, "\n") + "\n"
		if err := os.WriteFile(streamAnswers, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}

	for seed, recorded := range readStreamAnswers(t) {
		if digests[seed] != recorded {
			t.Errorf("Node.js answers otherwise to seed %d; the record is of version 22", seed)
		}
	}
}

// Each case has an isolate of its own, since the first use decides what loads.
func TestHashesAndCompressorsAreStreams(t *testing.T) {
	const code = `import { DurableObject } from "cloudflare:workers"
		import { createHash } from "node:crypto"
		import zlib from "node:zlib"
		const streams = () => process.getBuiltinModule("stream")
		export class Test extends DurableObject { async run() { return String(await (%s)) } }`
	for _, c := range [][2]string{
		{`createHash("md5") instanceof streams().Transform`, "true"},
		{`zlib.createGzip() instanceof streams().Writable`, "true"},
		{`"pipe" in createHash("md5")`, "true"},
		{`createHash("md5").setEncoding("hex").end("a").read()`,
			"0cc175b9c0f1b6a831c399e269772661"},
		{`streams().promises.pipeline(["a", "b"], zlib.createGzip(), zlib.createGunzip(),
			process.getBuiltinModule("stream/consumers").text)`, "ab"},
		{`new (process.getBuiltinModule("_stream_duplex"))() instanceof streams().Duplex`, "true"},
	} {
		w := jstest.New(t, fmt.Sprintf(code, c[0]))
		if got := w.Call("Test/a", "run", nil); got != strconv.Quote(c[1]) {
			t.Errorf("%s is %s, want %s", c[0], got, c[1])
		}
	}
}

// Loading node:stream would give the class its real base, which has a constructor.
func TestAHashLoadsNoStreams(t *testing.T) {
	w := jstest.New(t, `import { DurableObject } from "cloudflare:workers"
		import { createHash } from "node:crypto"
		import { gzipSync } from "node:zlib"
		export class Test extends DurableObject {
			async run() {
				const hash = await createHash("md5").update(gzipSync("a"))
				hash.digest()
				let base = hash
				for (let i = 0; i < 4; i++) base = Object.getPrototypeOf(base)
				return Object.hasOwn(base, "constructor")
			}
		}`)
	if got := w.Call("Test/a", "run", nil); got != "false" {
		t.Error("node:stream has been loaded:", got)
	}
}

func TestWebStreamsTellTheirEndWithoutALock(t *testing.T) {
	w := jstest.New(t, `import { DurableObject } from "cloudflare:workers"
		import { addAbortSignal, isDisturbed, isErrored, isReadable, promises } from "node:stream"
		export class Test extends DurableObject {
			async run() {
				const { readable, writable } = new TransformStream(), stop = new AbortController()
				const ends = [readable, writable].map((s) => promises.finished(s))
				const seen = [isReadable(readable), isDisturbed(readable), readable.locked]
				await Promise.all([writable.close(), ...ends])

				const other = addAbortSignal(stop.signal, new ReadableStream())
				const failure = promises.finished(other).catch((error) => error.code)
				stop.abort()
				return [...seen, isReadable(readable), await failure, isErrored(other)]
			}
		}`)
	if got := w.Call("Test/a", "run", nil); got != `[true,false,false,false,"ABORT_ERR",true]` {
		t.Error(got)
	}
}

// Such a bundle could construct streams, but not read them.
func TestAnOldBundleWithoutThePackageGetsStreams(t *testing.T) {
	w := jstest.New(t, `import { DurableObject } from "cloudflare:workers"
		import { makeStreamStandIn } from "node:internal/stream"
		const { Readable } = makeStreamStandIn()
		export class Test extends DurableObject { run() { return Readable.from("a").toArray() } }`)
	if got := w.Call("Test/a", "run", nil); got != `["a"]` {
		t.Error(got)
	}
}
