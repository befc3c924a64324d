package engine

import (
	"strings"
	"testing"
)

func TestErrorsAtLowerLimitsNameV8(t *testing.T) {
	needQuickJS(t)
	vm, _ := newVM(t)
	vm.SetMemory(1 << 30)
	const list = `const list = (n, f) => Array.from({ length: n }, (_, i) => f(i));`
	for _, c := range [][2]string{
		{`(function f() { f() })()`, "InternalError: stack overflow"},
		{`eval("[".repeat(1e4))`, "SyntaxError: stack overflow"},
		{`JSON.parse("[".repeat(1e4))`, "SyntaxError: stack overflow"},
		{`RegExp("(?:".repeat(1e4))`, "SyntaxError: stack overflow"},
		{`Math.max(...Array(7e4))`, "RangeError: too many arguments in"},
		{`2n ** 2000000n`, "RangeError: BigInt is too large"},
		{`eval("/" + "()".repeat(300) + "\\1/")`, "SyntaxError: too many captures"},
		{`Function("var " + list(7e4, (i) => "v" + i))`, "InternalError: too many local variables"},
		{`RegExp("(?:".repeat(300) + "){2}".repeat(300))`, "SyntaxError: too many imbricated"},

		{`"a".repeat(2 ** 30)`, ""},
		{`[].length = 2 ** 32`, ""},
		{`throw new RangeError("stack overflow")`, ""},
		{`throw Object.assign(new Error(), { message: "stack overflow" })`, ""},
	} {
		code, want := c[0], c[1]
		got, err := vm.Call("run", list+"try {"+code+"} catch (e) { String(e) }")
		text, _ := got.(string)
		if text == "" || !strings.HasPrefix(text, want) ||
			strings.HasSuffix(text, limitAdvice) != (want != "") {
			t.Errorf("%s: got %v, %v", code, got, err)
		}
	}
}
