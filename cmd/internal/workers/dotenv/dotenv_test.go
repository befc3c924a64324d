package dotenv

import (
	"fmt"
	"testing"
)

func TestReferencesExpand(t *testing.T) {
	for text, want := range map[string]string{
		"${NO:-${A}}": "a", "${A:+set}": "set", "${NO:+set}": "", "${A+x$A}": "xa",
		"${NO-a-b}": "a-b", "${EMPTY:-d}": "d", "${NO:-${NO:-${A:+deep}}}": "deep",
		"${LATE:-d}": "d", "$LATE": "", "$X.": ".", "$OUTER": "outer",
		`\${A} $ $1 ${} } ${A`: "${A} $ $1 ${} } ${A", `"$A\n$A"`: "a\na",
	} {
		all, _ := Parse("A=a\nEMPTY=\nOUTER=file\nX=" + text + "\nLATE=late")
		if got := Expand(all, map[string]string{"OUTER": "outer", "A": ""})["X"]; got != want {
			t.Errorf("%s: got %q, want %q", text, got, want)
		}
	}
}

func TestParseNamesSkippedLines(t *testing.T) {
	got := fmt.Sprint(Parse("title\r\n\r\nA\u00a0=\u00a01\r\n# c\r\nB='x\ny'\n\nno value\nC=\nend"))
	if want := "[{A 1} {B x\ny} {C }] [1 8 10]"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func FuzzExpand(f *testing.F) {
	doubling := "V0=x"
	for i := range 40 {
		doubling += fmt.Sprintf("\nV%d=$V%d${V%[2]d}", i+1, i)
	}
	f.Add(doubling)
	f.Fuzz(func(t *testing.T, text string) {
		all, _ := Parse(text)
		for name, value := range Expand(all, nil) {
			if len(value) > len(text)+maxExpanded {
				t.Errorf("%s has %d bytes", name, len(value))
			}
		}
	})
}
