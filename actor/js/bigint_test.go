package js_test

import (
	"testing"

	"github.com/ringfence/ringfence/actor/js"
	"github.com/ringfence/ringfence/actor/js/jstest"
)

func TestAsUintNIsNeverNegative(t *testing.T) {
	wantValue(t, `[[64, -1n], [32, 2n ** 31n], [64, 2n ** 63n], ["40.5", "-2"]]
		.map(([bits, n]) => BigInt.asUintN(bits, n)).join()`,
		`"18446744073709551615,2147483648,9223372036854775808,1099511627774"`)

	const healthy = `"255,5,0,0,7,TypeError,RangeError"`
	wantValue(t, `[[8, -1n], [64, 2n ** 64n + 5n], [0, -1n], [NaN, -1n], [2 ** 40, 7n],
		[8, 1], [-1, 1n]].map(([bits, n]) => {
			try { return BigInt.asUintN(bits, n) } catch (e) { return e.name }
		}).join()`, healthy)
}

// QuickJS ignores the sign when a BigInt and a number differ in their binary exponent, and nothing
// can replace an operator. Once an update of the engine fails this test, correct the manual.
func TestQuickJSMiscomparesNegativeBigIntsWithNumbers(t *testing.T) {
	want := `[true,false]`
	if js.OnV8 {
		want = `[false,false]`
	}
	runScripts(t, jstest.New(t, scripted), [][2]string{{`const least = Number.MIN_SAFE_INTEGER
		return [-5n < least, -5n < BigInt(least)]`, want}})
}
