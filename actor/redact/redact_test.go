package redact

import (
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/url"
	"reflect"
	"strconv"
	"strings"
	"testing"
)

func newSecrets(values map[string]string) *Secrets {
	s := new(Secrets)
	s.Update([]Worker{{Name: "shop", Secrets: values, Uses: []string{"Cart"}}})
	return s
}

func encodeJSON(text string) string {
	b, _ := json.Marshal(text) // a string cannot fail
	return string(b[1 : len(b)-1])
}

func quote(text string) string {
	q := strconv.QuoteToASCII(text)
	return q[1 : len(q)-1]
}

func escapeAll(text string) (out string) {
	for _, b := range []byte(text) {
		out += fmt.Sprintf("%%%02x", b)
	}
	return out
}

func TestEncodedSecretsAreHidden(t *testing.T) {
	encodings := []func(string) string{func(s string) string { return s }, url.PathEscape,
		url.QueryEscape, escapeAll, encodeJSON, quote}
	for _, value := range []string{"k3y!", "a b+c/d=&<e>", `q"uo\te's`, "p%41ss w\\n", "crème😀",
		"two\nlines", "41ends%"} {
		s := newSecrets(map[string]string{"KEY": value})
		for _, inner := range encodings {
			for _, outer := range encodings {
				text := `at%20/` + outer(inner(value)) + `?\n`
				if got := s.Text("shop", text); got != `at%20/[secret KEY]?\n` {
					t.Errorf("%q as %s: got %s", value, text, got)
				}
			}
		}
	}
}

func TestTextLosesOnlyItsSecrets(t *testing.T) {
	const long = "Token-0123456789-abcdefghijklmnopqrstuvwxyz"
	s := newSecrets(map[string]string{"A": "abcdef", "B": "defghi", "LONG": long, "TINY": "xyz",
		"SQL": "it's me", "NAME": "secret", "PEM": "-BEGIN-\nMIIEvQIBADANBgkqhkiG9w0\n-END-",
		"URL": "https://example.com/hook", "EMOJI": "a😀"})
	pad := strings.Repeat(".", 30)
	for text, want := range map[string]string{
		"abcdefghi abcdef":                   "[secret A] [secret A]",
		"xyz 100% \\":                        "xyz 100% \\",
		"'it''s me'":                         "'[secret SQL]'",
		`a\ud83d\ude00`:                      "[secret EMOJI]",
		"a secret, [secret A]":               "a [secret NAME], [secret A]",
		"[secret abcdef]":                    "[[secret NAME] [secret A]]",
		"+ MIIEvQIBADANBgkqhkiG9w0 +":        "+ [secret PEM] +",
		strings.ToLower(long) + ".test":      "[secret LONG].test",
		fmt.Sprintf("%.35s as int", long):    "[secret LONG] as int",
		fmt.Sprintf("%.40q", pad+long):       `"` + pad + `[secret LONG]"`,
		fmt.Sprintf("%.10s…", long):          "[secret LONG]…",
		pad + `{"at":"https://example.com"}`: pad + `{"at":"https://example.com"}`,
	} {
		if got := s.Text("shop", text); got != want {
			t.Errorf("%s: got %s, want %s", text, got, want)
		}
	}
}

// Whoever can put a text into a record, and read the record, learns whether that text was hidden.
func TestHidingDoesNotConfirmAGuessLetterByLetter(t *testing.T) {
	const value = "sk_live_Q7x9Zk2Lm4Np6Rs8Tv0WyAb3Cd5Ef1Gh_iJkLmNoPqRsTuVwXyZ"
	s := newSecrets(map[string]string{"KEY": value})
	for _, format := range []string{"%s…", "%s…?", "%s and", strings.Repeat(".", 40) + `%s"`} {
		confirmed := 0 // how many letters in a row can be found by trying each
		for n := len("sk_live"); n < len(value); n++ {
			show := func(letter string) string {
				got := s.Text("shop", fmt.Sprintf(format, value[:n]+letter))
				return strings.ReplaceAll(got, "~", value[n:n+1])
			}
			confirmed++
			if show(value[n:n+1]) == show("~") {
				confirmed = 0
			}
			if confirmed > 1 {
				t.Fatalf("%s confirms letter %d and the one before it", format, n)
			}
		}
	}
	for n := shortestStart; n < len(value); n++ {
		if got := s.Text("shop", value[:n]+"…"); got != "[secret KEY]…" {
			t.Errorf("a cut after %d bytes: got %s", n, got)
		}
	}
}

func TestShortSecretsAreHiddenOnlyWhereBindingsLead(t *testing.T) {
	const long = "0123456789abcdef"
	s := new(Secrets)
	s.Update([]Worker{
		{"shop", map[string]string{"ENV": "prod", "KEY": long}, []string{"Cart", "Queue/jobs"}},
		{"front", nil, []string{"shop"}},
		{"jobs", nil, []string{"Queue/jobs", "Job"}},
		{"blog", nil, []string{"Queue/posts", "Post"}},
	})
	for owner, hides := range map[string]bool{"shop": true, "Cart": true, "front": true,
		"Queue": true, "jobs": true, "Job": true, Anyone: true, "blog": false, "Post": false,
		"": false} {
		want := "prod [secret KEY]"
		if hides {
			want = "[secret ENV] [secret KEY]"
		}
		if got := s.Text(owner, "prod "+long); got != want {
			t.Errorf("%s: got %s, want %s", owner, got, want)
		}
	}
	if got := s.Text("", "first seen in Cart/prod"); got != "first seen in Cart/[secret ENV]" {
		t.Errorf("a text that names an object: got %s", got)
	}
}

func TestFormerValuesStayHiddenWithinABound(t *testing.T) {
	s := newSecrets(map[string]string{"KEY": "first"})
	s.Update(nil)
	version := s.Version()
	s.Update(nil)
	if s.Text("shop", "first") != "[secret KEY]" || s.Version() != version {
		t.Errorf("got %s in version %d after %d", s.Text("shop", "first"), s.Version(), version)
	}
	many := map[string]string{}
	for i := range maxRetired {
		many[fmt.Sprint("K", i)] = fmt.Sprint("value-", i)
	}
	s.Update([]Worker{{Name: "shop", Secrets: many}})
	s.Update(nil)
	if s.Text("shop", "first value-7") != "first [secret K7]" {
		t.Errorf("got %s", s.Text("shop", "first value-7"))
	}
}

func TestValueCoversAllFieldsOfACopy(t *testing.T) {
	type record struct {
		Class, Outcome string
		Error          *string
		Parts          []record
		Attrs          map[string]any
		Data           []byte
	}
	build := func(text string) *record {
		return &record{Class: "Cart", Outcome: "error", Error: &text, Data: []byte("error"),
			Attrs: map[string]any{text: text, "n": 1, "none": nil},
			Parts: []record{{Error: &text}, {Class: "Other", Error: new("error")}}}
	}
	given := build("error")
	got := Value(newSecrets(map[string]string{"LEVEL": "error", "CLASS": "Cart"}), "", given)
	if !reflect.DeepEqual(got, build("[secret LEVEL]")) ||
		!reflect.DeepEqual(given, build("error")) {
		t.Errorf("got %+v of %+v", got, given)
	}
}

func TestLoggerRedactsWholeLines(t *testing.T) {
	var out strings.Builder
	s := new(Secrets)
	log := s.Logger(slog.New(slog.NewTextHandler(&out, nil))).With("object", "Cart/hush").
		WithGroup("g").With("early", "hush")
	s.Update([]Worker{{"shop", map[string]string{"K": "hush"}, []string{"Cart"}}})
	log.Info("a hush", "error", errors.New("hush"), "bytes", []byte("hush"), "n", 1,
		slog.Group("in", "list", []string{"hush"}), "url", (*url.URL)(nil))
	const want = `msg="a [secret K]" object="Cart/[secret K]" g.early="[secret K]" ` +
		`g.error="[secret K]" g.bytes="[secret K]" g.n=1 g.in.list="[[secret K]]" g.url=<nil>`
	if !strings.Contains(out.String(), want) {
		t.Errorf("got %s", &out)
	}
}

func TestNothingIsAllocatedWithoutSecrets(t *testing.T) {
	record := &struct{ Path string }{"/a%20b"}
	for _, s := range []*Secrets{nil, newSecrets(nil)} {
		n := testing.AllocsPerRun(10, func() { Value(s, "", record); s.Text("", "%20") })
		if n > 0 {
			t.Errorf("got %v allocations", n)
		}
	}
}

func FuzzText(f *testing.F) {
	f.Add(`%2\u12%`, `\ud83d\`)
	const value = "k3y/+ \"é"
	s := newSecrets(map[string]string{"KEY": value})
	f.Fuzz(func(t *testing.T, before, after string) {
		for _, form := range []string{value, url.QueryEscape(value)} {
			got := s.Text("shop", before+"="+form+after)
			if !strings.Contains(got, "[secret KEY]") {
				t.Errorf("got %q", got)
			}
		}
	})
}
