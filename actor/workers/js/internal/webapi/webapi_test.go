package webapi

import (
	"reflect"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/ringfence/ringfence/actor/workers/js/engine"
)

// FuzzURL holds the short cut against the parser, and looks for input that makes the parser panic,
// which would break the isolate.
func FuzzURL(f *testing.F) {
	for _, s := range strings.Fields(`
		http://a/ https://a.b:8443/c/d?e=f?/. http://127.0.0.1:1/ http://a:80/ http://a:080/
		http://a:/ http://a:65536/ http://1.2.3/ http://01.2.3.4/ http://a.0x/ http://a./
		http://A/ http://xn--a/ http://a/b/../c http://a/%2E/ http://a/? http://a/?' http://a
		http://a/#b http://a/b\c http://a/%zz|[] http://u@a/ http://-a..b--c/ http:///a
		file:///c|/ a:b http://a?b https://a:1 https://a/b?c=/d`) {
		for _, value := range []string{s, "", "b", "/", "/b?c", "//b/", `/\b`, "/..", "?b"} {
			f.Add(s, value)
		}
	}
	f.Fuzz(func(t *testing.T, s, value string) {
		if !utf8.ValidString(s) || !utf8.ValidString(value) {
			return
		}
		parts, _ := parseURL(engine.Args{s, "x:"}) // with a base, it takes no short cut
		if short := plainURL(s); short != nil && !reflect.DeepEqual(short, parts) {
			t.Errorf("got %q, the parser has %q", short, parts)
		}
		_, _ = parseURL(engine.Args{value, s})
		if short := plainReference(value, s); short != nil {
			u, err := parser.ParseRef(s, value)
			if err != nil || !reflect.DeepEqual(short, partsOf(u)) {
				t.Errorf("got %q, the parser has %v, %v", short, u, err)
			}
		}
		for part := range setters {
			_, _ = changeURL(engine.Args{s, part, value})
		}
	})
}

func TestUsualURLsTakeTheShortCut(t *testing.T) {
	for _, s := range []string{"http://127.0.0.1:8787/", "https://a.example/b/c.js?d=e%20f&g",
		"https://a.example"} {
		if plainURL(s) == nil || plainReference("/a?b", s) == nil {
			t.Errorf("%s goes to the parser", s)
		}
	}
}

func TestLongURLs(t *testing.T) {
	long := strings.Repeat("a/", maxBeforeQuery/2+1)
	for s, valid := range map[string]bool{"http://A/" + long: false, "http://A/?" + long: true,
		"http://A/#" + long: true, "data:," + long: true, "data:/" + long: false} {
		for _, args := range []engine.Args{{s}, {"#b", s}} {
			if parts, _ := parseURL(args); (parts != nil) != valid {
				t.Errorf("%.12q: valid is not %v", args, valid)
			}
		}
	}
	if _, err := changeURL(engine.Args{"http://a/", "pathname", long}); err == nil {
		t.Error("a setter takes a path that is too long")
	}
	if _, err := changeURL(engine.Args{"http://a/", "search", long}); err != nil {
		t.Error(err)
	}
}

const (
	multipartType = "Multipart/Form-Data; charset=utf-8; boundary=b="
	field         = "--b=\r\nContent-Disposition: form-data; name=\"a\"\r\n\r\nx\r\n"
)

var forms = []struct {
	contentType, body string
	want              any
}{
	{"application/x-www-form-urlencoded;charset=UTF-8", "?a=b+c&%ff",
		[]any{[]any{"?a", "b c"}, []any{"\ufffd", ""}}},
	{multipartType, "--b=--", []any{}},
	{multipartType, field + "--b=--\r\n", []any{[]any{"a", "x"}}},
	{multipartType, strings.ReplaceAll(field, "\r", "") + "--b=--\n", []any{[]any{"a", "x"}}},
	{multipartType, strings.Replace(field, `"a"`, `a; filename="d/ü"`, 1) + "--b=--",
		[]any{[]any{"a", []byte("x"), "d/ü", ""}}},
	{multipartType, strings.Replace(field, `"a"`, `a; filename=""`, 1) + "--b=--",
		[]any{[]any{"a", "x"}}},
	{"text/plain", "a=b", otherType},
	{"multipart/form-data", field, noBoundary},
	{multipartType, "", noFirstBoundary},
	{multipartType, field, noNextBoundary},
	{multipartType, field + "--b=\r\n", noNextBoundary},
	{multipartType, "--b=\r\nA: b\r\n\r\nx\r\n--b=--", noDisposition},
	{multipartType, "--b=\r\nContent-Disposition: form-data\r\n\r\nx\r\n--b=--", noName},
}

func TestParseForm(t *testing.T) {
	for _, f := range forms {
		got, _ := parseForm(engine.Args{f.contentType, []byte(f.body)})
		if !reflect.DeepEqual(got, f.want) {
			t.Errorf("%q: got %q, want %q", f.body, got, f.want)
		}
	}
}

// FuzzForm parses any body, and sends it through a form as a file.
func FuzzForm(f *testing.F) {
	for _, form := range forms {
		f.Add(form.contentType, []byte(form.body))
	}
	f.Fuzz(func(t *testing.T, contentType string, body []byte) {
		_, _ = parseForm(engine.Args{contentType, body})
		want := []any{[]any{`ü\`, "\r\n"}, []any{"", append([]byte{}, body...), "a/b", "c/d"}}
		encoded, _ := encodeForm(engine.Args{want})
		if got, _ := parseForm(encoded.([]any)); !reflect.DeepEqual(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	})
}
