package engine

import (
	"regexp"
	"testing"

	"github.com/ringfence/ringfence/ring/util/slowtest"
)

func TestStacksOfTheEnginesErrorsBeginWithNameAndMessage(t *testing.T) {
	needQuickJS(t)
	vm, _ := newVM(t)
	for code, want := range map[string]string{
		`null.total`:         `^TypeError: cannot read property 'total' of null\n    at fail \(`,
		`nowhere`:            `^ReferenceError: 'nowhere' is not defined\n    at fail \(`,
		`"a".repeat(-1)`:     `^RangeError: invalid repeat count\n    at repeat \(native\)\n`,
		`decodeURI("%")`:     `^URIError: .+\n    at decodeURI `,
		`JSON.parse("{")`:    `^SyntaxError: .+\n    at `,
		`fail()`:             `^RangeError: stack overflow; .+\n    at `,
		`throw TypeError(1)`: `^    at fail \(`, // the runtime adds the line

		`try { null.a } catch (e) { delete e.stack; e.stack = "own"; throw e }`: `^own$`,
		`TypeError.prototype.__defineGetter__("name", fail); null.a`:            `^TypeError: `,
	} {
		got, err := vm.Call("run",
			"function fail() { "+code+" }; try { fail() } catch (e) { e.stack }")
		if text, _ := got.(string); err != nil || !regexp.MustCompile(want).MatchString(text) {
			t.Errorf("%s: got %.200q and %v, want %s", code, got, err, want)
		}
	}
}

func TestErrorsStayOrdinaryObjects(t *testing.T) {
	slowtest.Only(t)
	needQuickJS(t)
	vm, _ := newVM(t)
	got, err := vm.Call("run", `let e
		for (let i = 0; i < 200_000; i++) try { null.a } catch (thrown) { e = thrown } // no leak
		e.code = 1, e[0] = 2
		Object.defineProperty(e, "late", { get: () => 3 })
		Object.freeze(e)
		;[Reflect.ownKeys(e), Object.keys(e), e.late, Reflect.set(e, "more", 1),
			Reflect.defineProperty(e, "more", {})].join(" ")`)
	if want := "0,message,stack,code,late 0,code 3 false false"; got != want || err != nil {
		t.Errorf("got %v and %v, want %s", got, err, want)
	}
}

func TestStacksHaveTheFunctionsThatAwait(t *testing.T) {
	needQuickJS(t)
	vm, notes := newVM(t)
	err := vm.Step(0, "run", `async function inner() { await 0; await 0; null.a }
		async function middle() {
			await Promise.all([inner().then(() => {})])
		}
		async function passes() { return middle() }
		async function outer() {
			try { await passes() } catch (e) { globalThis.seen = e.stack }
		}
		void outer()`)
	if err != nil {
		t.Fatal(err, *notes)
	}

	got, err := vm.Call("run", "seen")
	const want = `at inner .*\n    at async middle \(.*:3:\d+\)\n    at async outer \(.*:7:\d+\)$`
	if text, _ := got.(string); err != nil || !regexp.MustCompile(want).MatchString(text) {
		t.Errorf("got %q and %v, want %s", got, err, want)
	}
}
