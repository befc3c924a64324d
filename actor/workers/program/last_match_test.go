package program

import "testing"

func TestMayReadLastMatch(t *testing.T) {
	for want, codes := range map[bool][]string{
		true: {
			`/a/.test(s)&&RegExp.$1`, `RegExp.$_`, `RegExp.input`, `RegExp?.lastMatch`,
			"RegExp\n  .leftContext", `RegExp["$&"]`, `RegExp["$"+i]`, `RegExp[name]`,
			`globalThis["RegExp"].$2`, `const{$1:a}=RegExp;`, `"$1"in RegExp&&f()`,
			`var R=RegExp;f(R.$1)`, "var R = RegExp\nreturn R.$9.length", `(r=>r.$1)(RegExp)`,
			`var $=root.RegExp,b=$.$1`, `a.R=RegExp;x=a.R.$1`, `R=RegExp;R.rightContext`,
			`R=RegExp;R["$"+i]`, "R=RegExp;R[`$${i}`]", `R=RegExp;R['$&']`, `R=RegExp;x=1-R.$1`,
		},
		false: {
			``, `s.replace(new RegExp(a),"$1")`, `RegExp.prototype.exec`, `RegExp.escape(a)`,
			`R=RegExp;s.replace(a,"$1.$2")`, `R=RegExp;s.replace(a,".$1")`,
			`R=RegExp;s.replace(a,"name.$1")`, `R=RegExp;s.replace(a,"$1-$2.$3")`,
			`a instanceof RegExp;b.$1`, `"[object RegExp]";b.$1`, `R=RegExp;a.$10;a.input`,
			`isRegExp[0];toRegExp.input`, `a.lastMatch`,
		},
	} {
		for _, code := range codes {
			if got := MayReadLastMatch([]byte(code)); got != want {
				t.Errorf("%s: got %v", code, got)
			}
		}
	}
}
