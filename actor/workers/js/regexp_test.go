package js_test

import (
	"flag"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/actor/workers/js"
	"github.com/ringfence/ringfence/actor/workers/jstest"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

var regexpsRecord = flag.Bool("regexps.record", false,
	"let TestRegExpAnswersAreThoseOfNode write the answers of Node.js anew")

// regexpAnswers has a line for each seed, with digests of the two answers of Node.js 26.
const regexpAnswers = "testdata/regexps/answers.txt"

const regexpSeeds = 300

func readRegExpFile(t *testing.T, file string) string {
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func checkRegExps(t *testing.T, seeds int) {
	w := jstest.New(t, `import { DurableObject } from "cloudflare:workers"
		export class Test extends DurableObject {
			run(i) { return [answer, answerOfLastMatch][i % 2](i >> 1) }
		}`+readRegExpFile(t, "testdata/regexps/cases.js"))

	for i, want := range strings.Fields(readRegExpFile(t, regexpAnswers))[:2*seeds] {
		var got string
		if err := w.Ref("Test/a").Call(t.Context(), "run", i, &got); err != nil {
			t.Fatal(i/2, err)
		}
		if digestOfAnswer(got) != want {
			t.Errorf("compare with `node testdata/regexps/node.mjs %d | sed -n %dp`:\n%s",
				i/2+1, i+1, got)
		}
	}
}

func TestSomeRegExpsAnswerAsNodeDoes(t *testing.T) { checkRegExps(t, 6) }

func TestRegExpsAnswerAsNodeDoes(t *testing.T) {
	slowtest.Only(t)
	checkRegExps(t, slowtest.Pick(60, regexpSeeds))
}

// Node.js 22 does not allow duplicate names.
func TestRegExpAnswersAreThoseOfNode(t *testing.T) {
	slowtest.Step(t, "js-v8")
	out, err := exec.CommandContext(t.Context(), "node", "testdata/regexps/node.mjs",
		strconv.Itoa(regexpSeeds)).Output()
	if err != nil {
		t.Fatal(err)
	}

	var digests string
	for i, line := range strings.Split(strings.TrimSuffix(string(out), "\n"), "\n") {
		digests += digestOfAnswer(line) + []string{" ", "\n"}[i%2]
	}
	if *regexpsRecord {
		if err := os.WriteFile(regexpAnswers, []byte(digests), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if digests != readRegExpFile(t, regexpAnswers) {
		t.Error("Node.js answers otherwise than recorded; the record is of version 26")
	}
}

func TestALargeRegExpIsAnOrdinaryValue(t *testing.T) {
	got := jstest.Eval(t, `
		const source = "()".repeat(300) + "(?<last>[a/])", big = RegExp(source, "g")
		class Sub extends RegExp { exec(text) { return super.exec(text.toLowerCase()) } }
		const sub = new Sub(source)
		await this.ctx.storage.put("k", big)
		const copies = [new RegExp(big), structuredClone(big), await this.ctx.storage.get("k")]
		return Object.entries({
			class: big.constructor === RegExp && Object.getPrototypeOf(big) === RegExp.prototype,
			keys: Reflect.ownKeys(big).join() === "lastIndex",
			text: String(big) === "/" + source + "/g" && RegExp(big) === big,
			copies: copies.every((c) => c.flags === "g" && c.exec("xa")[301] === "a"),
			subclass: sub instanceof Sub && "A".match(sub).groups.last === "a",
			borrowed: RegExp.prototype.exec.call(big, "a").length === 302,
			implicit: "a".match(source)[301] === "a",
			octal: new RegExp(source + "\\401").test("a 1"),
			constructor: /x/.constructor === RegExp && RegExp[Symbol.species] === RegExp &&
				RegExp.name + RegExp.length === "RegExp2",
			native: [RegExp, big.exec].every((f) => String(f).includes("[native code]")),
		}).filter(([, holds]) => !holds).map(([name]) => name)`)
	if got != "[]" {
		t.Error("these do not hold:", got)
	}
}

func TestAWrongLargeRegExpThrows(t *testing.T) {
	got := jstest.Eval(t, `
		return ["(", ")", "[", "(?<a>)(?<a>)", "(?<1>)", "(?<>)", "(?<a", "(?<a>?:)", "(*)", "\\",
			"()".repeat(40000)].filter((end) => {
			try { return new RegExp("()".repeat(300) + end) } catch (e) {
				return !(e instanceof SyntaxError)
			}
		})`)
	if got != "[]" {
		t.Error("no SyntaxError for", got)
	}
}

func TestALargeRegExpWithABackReferenceThrows(t *testing.T) {
	got := jstest.Eval(t, `
		return ["\\1", "\\301", "\\k<a>"].map((end) => {
			try { return new RegExp("(?<a>x)" + "()".repeat(300) + end).test("xx") } catch (e) {
				return e instanceof SyntaxError && e.message.startsWith("too many captures")
			}
		})`)
	if got != "[true,true,true]" { // V8 matches
		t.Error(got)
	}
}

// Each of the million matches would keep an array if the engine left its fast path.
func TestReplacingStaysWithinTheMemoryLimit(t *testing.T) {
	for _, use := range []string{`new RegExp("()".repeat(300))`, `RegExp.$1`} {
		got := jstest.Eval(t, use+`
			const text = "a".repeat(1e6)
			return [/a/g, new RegExp("a", "g")].map((re) => text.replace(re, "").length)`)
		if got != "[0,0]" {
			t.Errorf("after %s: %s", use, got)
		}
	}
}

func TestReplacingCallsTheCodesOwnExec(t *testing.T) {
	got := jstest.Eval(t, `
		const { exec } = RegExp.prototype, big = RegExp("()".repeat(300))
		let groups
		RegExp.prototype.exec = function (text) {
			groups = exec.call(big, "").length - 1
			return exec.call(this, text.toLowerCase())
		}
		try {
			return ["ABC".replace(/(b)/, "x"), RegExp.$1, groups]
		} finally {
			RegExp.prototype.exec = exec
		}`)
	if got != `["AxC","b",300]` {
		t.Error(got)
	}
}

func TestTheRuntimeLeavesTheLastMatchAlone(t *testing.T) {
	if js.OnV8 {
		t.Skip("the runtime shares the realm, and with it the last match")
	}
	got := jstest.Eval(t, `
		const before = RegExp.input + RegExp.lastMatch
		;/(a)/.test("cab")
		new Headers({ x: " y " }).get("x")
		new URL("https://example.com/?a=b+c").searchParams.get("a")
		new URLPattern({ pathname: "/:id" }).exec("https://example.com/7")
		await new Response(new Blob(["x"], { type: "text/plain" })).text()
		new Date(0).toString()
		return [before, RegExp.$1, RegExp.input]`)
	if got != `["","a","cab"]` {
		t.Error(got)
	}
}

func TestCommonAPIsKeepTheLastMatchOnBothEngines(t *testing.T) {
	got := jstest.Eval(t, `
		const { createHash } = await import("node:crypto")
		;/(a)/.test("cab")
		const headers = new Headers({ "X-New": " y\u00a0 " })
		const url = new URL("https://example.com/?b#?c")
		url.searchParams.set("b", "c d")
		new Response(new Blob(["x"], { type: "text/plain" }), { headers })
		new Request(url, { method: "POST", body: "x" })
		createHash("RSA-SHA512-256").update("x").digest("hex")
		console.log("text")
		return [headers.get("x-new").length, url.origin, url.href, RegExp.$1]`)
	if got != `[2,"https://example.com","https://example.com/?b=c+d#?c","a"]` {
		t.Error(got)
	}
}

func TestOnlyCodeThatNamesTheLastMatchHasIt(t *testing.T) {
	for _, c := range []struct{ expression, want string }{
		{`typeof RegExp.$1`, `"string"`},
		{`typeof Reflect.get(/a/.constructor, "$1")`, `"undefined"`},
	} {
		p := jstest.NewProgram(`import { DurableObject } from "cloudflare:workers"
			export class Test extends DurableObject { run() { return ` + c.expression + ` } }`)
		p.Engine = ""
		if got := jstest.NewWith(t, js.Config{}, p).Call("Test/a", "run", nil); got != c.want {
			t.Errorf("%s: got %s, want %s", c.expression, got, c.want)
		}
	}
}
