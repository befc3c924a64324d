package sqlscan

import (
	"slices"
	"strings"
	"testing"
)

// show returns each token after a letter for its kind, with "|" between the tokens.
func show(d Dialect, text string) string {
	const letters = "_cwqus" // in the order of the kinds

	var out []string
	for text != "" {
		kind, n := d.Measure(text)
		out = append(out, string(letters[kind])+text[:n])
		text = text[n:]
	}
	return strings.Join(out, "|")
}

var samples = []struct {
	text, want string
	inFile     string // if it differs from want
}{
	{text: "", want: ""},
	{text: "a_$1 é\xff;", want: "wa_$1|_ |wé\xff|s;"},
	{text: "\t\r\n\r\f\v\x00", want: "_\t|_\r\n|_\r|_\f|s\v|s\x00"},
	{text: "a<=-1.5/x'00'", want: "wa|s<|s=|s-|w1|s.|w5|s/|wx|q'00'"},
	{text: "??12a:b@c#d,$e(f)", want: "w?|w?12|wa|w:b|w@c|w#d|s,|w$e|s(|wf|s)"},

	{text: `'a'';--\'b`, want: `q'a'';--\'|wb`},
	{text: `''"a""'"''''`, want: `q''|q"a""'"|q''''`},
	{text: "`a``/*`[a[']]", want: "q`a``/*`|q[a[']|s]"},
	{text: "a'b'';", want: "wa|u'b'';"},
	{text: `"`, want: `u"`},
	{text: "`a", want: "u`a"},
	{text: "[a", want: "u[a"},

	{text: "--'\na--", want: "c--'|_\n|wa|c--"},
	{text: "/**//*/'/* */*/", want: "c/**/|c/*/'/* */|s*|s/"},
	{text: "/*/;", want: "c/*/;", inFile: "u/*/;"},
	{text: "--a\rb\n", want: "c--a\rb|_\n", inFile: "c--a|_\r|wb|_\n"},

	{text: "\ufeffa\ufeffb", want: "_\ufeff|wa\ufeffb", inFile: "_\ufeff|wa|_\ufeff|wb"},
	{text: "\u00a0a\u00a0b", want: "w\u00a0a\u00a0b", inFile: "_\u00a0|wa|_\u00a0|wb"},
}

func TestMeasureFindsTokens(t *testing.T) {
	for _, s := range samples {
		if got := show(SQLite, s.text); got != s.want {
			t.Errorf("%q: got %q, want %q", s.text, got, s.want)
		}

		if s.inFile == "" {
			s.inFile = s.want
		}
		if got := show(File, s.text); got != s.inFile {
			t.Errorf("%q in a file: got %q, want %q", s.text, got, s.inFile)
		}
	}
}

func TestUnquote(t *testing.T) {
	for token, want := range map[string]string{
		"": "", "ab": "ab", "''": "", `'a''""'`: `a'""`, `"a""b"`: `a"b`, "`a``b`": "a`b",
		"[a[[b]": "a[[b",
	} {
		if got := Unquote(token); got != want {
			t.Errorf("%s: got %q, want %q", token, got, want)
		}
	}
}

func TestScanningAllocatesNothing(t *testing.T) {
	const text = "-- a\nSELECT [b], 'c''d' /* e */ FROM \"f\" WHERE g <= ?1 AND h = :i;"

	for _, d := range []Dialect{SQLite, File} {
		allocations := testing.AllocsPerRun(10, func() {
			for rest := text; rest != ""; {
				_, _, rest = d.Cut(rest)
			}
		})
		if allocations > 0 {
			t.Errorf("dialect %d allocates %v times", d, allocations)
		}
	}
}

// FuzzMeasure checks that tokens cover any text, and that no token depends on the text after it.
func FuzzMeasure(f *testing.F) {
	for _, s := range samples {
		f.Add(s.text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		checkTokens(t, SQLite, text)
		checkTokens(t, File, text)
	})
}

func checkTokens(t *testing.T, d Dialect, text string) {
	var want []string
	for rest := text; rest != ""; {
		kind, n := d.Measure(rest)
		if n < 1 || n > len(rest) || kind == Unclosed && n < len(rest) {
			t.Fatalf("%q begins with %d bytes of kind %d", rest, n, kind)
		}

		token := rest[:n]
		if alone, size := d.Measure(token); alone != kind || size != n {
			t.Errorf("%q alone is %q", token, show(d, token))
		}
		if mark := token[:1]; kind == Quoted && mark != "[" &&
			mark+strings.ReplaceAll(Unquote(token), mark, mark+mark)+mark != token {
			t.Errorf("%q stands for %q", token, Unquote(token))
		}

		if !kind.IsBlank() {
			want = append(want, token)
		}
		rest = rest[n:]
	}

	if got := slices.Collect(d.Tokens(text)); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
