package grant

import (
	"bytes"
	"errors"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/actor/workers/js/internal/value"
)

const (
	serviceAddress = "\tlshop\n{\"token\":\"sesame\"}\nTool"
	objectAddress  = `["Room","\\ud800 key",false,"00ff","name"]`
)

func encode(t testing.TB, tree any) []byte {
	t.Helper()
	b, err := value.Encode(tree)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func stub(class, address string) any { return []any{21.0, class, firstLine + address, nil} }

// withStubs has both kinds of addresses, in a Map and in a list.
func withStubs(t testing.TB) []byte {
	return encode(t, []any{0.0, []any{11.0, "a", stub(serviceStub, serviceAddress)},
		stub(objectStub, objectAddress)})
}

func TestOnlyItsSealOpensAValue(t *testing.T) {
	own, other := NewSeal([64]byte{1}), NewSeal([64]byte{2})
	plain := withStubs(t)
	sealed, err := own.SealValue(plain)
	if err != nil {
		t.Fatal(err)
	}
	for _, hidden := range []string{"sesame", "shop", "Room", " key"} {
		if bytes.Contains(sealed, []byte(hidden)) {
			t.Errorf("the sealed value shows %q", hidden)
		}
	}

	if opened, err := own.OpenValue(sealed, true, ""); !bytes.Equal(opened, plain) {
		t.Errorf("got %q, %v; want %q", opened, err, plain)
	}
	if _, err := other.OpenValue(sealed, true, ""); !errors.Is(err, ErrNotGranted) {
		t.Errorf("another seal: got %v", err)
	}
	if _, err := own.OpenValue(plain, true, ""); !errors.Is(err, ErrNotGranted) {
		t.Errorf("plain addresses: got %v", err)
	}
	if _, err := own.OpenValue(sealed, false, ""); err != errStray {
		t.Errorf("without a list of stubs: got %v", err)
	}
}

// Whatever the code sends, the receiver finds only addresses that were sealed.
func FuzzOpenValue(f *testing.F) {
	s := NewSeal([64]byte{})
	sealed, _ := s.SealValue(withStubs(f))
	f.Add(sealed)
	f.Add(withStubs(f))
	f.Add(encode(f, []any{21.0, "Request", `{"method":"GET","url":"http://a/","headers":""}`, nil}))
	f.Fuzz(func(t *testing.T, b []byte) {
		v, err := ReadPayload(b)
		if err != nil {
			return
		}
		opened, err := s.OpenValue(v.Bytes, true, "")
		if err != nil {
			return
		}
		_, _ = value.ReplaceHeads(opened, func(class, head string) (string, error) {
			if !v.HasBodies {
				t.Errorf("Measure has missed a %s", class)
			}
			if a := addressIn(head); class == serviceStub && a != serviceAddress ||
				class == objectStub && a != objectAddress {
				t.Errorf("the value has the address %q", a)
			}
			return head, nil
		})
	})
}

func TestReadValue(t *testing.T) {
	list := func(n int, item any) any {
		all := []any{0.0}
		for range n {
			all = append(all, item)
		}
		return all
	}
	for name, c := range map[string]struct {
		tree  any
		fails bool
	}{
		"many numbers":      {list(MaxItems-4, 1.0), false},
		"too many numbers":  {list(MaxItems, 1.0), true},
		"many undefined":    {list(MaxItems-4, []any{4.0}), false},
		"too many objects":  {list(MaxItems/4, []any{1.0}), true},
		"a few holes":       {[]any{10.0, 1000.0}, false},
		"too many holes":    {[]any{10.0, 4e9}, true},
		"a stub in an item": {[]any{12.0, stub("RpcStub", "")}, true},
		"no bytes":          {[]byte{}, true},
		"two values":        {[]byte{1, 2}, true},
		"a payload":         {[]any{-3.0, []byte{1}}, true},
		"deep nesting":      {append(bytes.Repeat([]byte{0x91}, 1e5), 1), true},
	} {
		if _, err := ReadValue(c.tree); (err != nil) != c.fails {
			t.Errorf("%s: got %v", name, err)
		}
	}
}

func TestReadThrownDropsTheMark(t *testing.T) {
	failure := func(properties ...any) any {
		return append([]any{18.0, "Error", "Error", "mark", ""}, properties...)
	}
	got, err := ReadThrown([]any{16.0, failure("mark", "x", "cause", []any{1.0, "mark", 1.0, "a",
		"mark"}, "mark", "known")}, "mark", []string{"known"})
	want := encode(t, []any{16.0, failure("cause", []any{1.0, "a", "mark"}, "mark", "known")})
	if !bytes.Equal(got, want) {
		t.Errorf("got %q, %v; want %q", got, err, want)
	}
}

func TestCleanRequest(t *testing.T) {
	r := Request{Method: "PUT", URL: `HTTP://good.test\@evil.test/a/../b`,
		Lines: "a\n\ncf-connecting-ip\n192.0.2.1\nx-forwarded-for\n192.0.2.2"}
	want := Request{Method: "PUT", URL: "http://good.test/@evil.test/b",
		Lines: "a\n\ncf-connecting-ip\n192.0.2.1"}
	if got, err := r.Clean(Visitor(r.Lines)); got != want {
		t.Errorf("got %+v, %v; want %+v", got, err, want)
	}

	r.Lines = "a\n" + strings.Repeat("b", maxHead)
	if _, err := r.Clean(""); err != errHeaders {
		t.Errorf("long headers: got %v", err)
	}
}

func TestHeadsKeepOnlyKnownFields(t *testing.T) {
	got, err := cleanHead("Response", `{"status":200,"headers":"a\nb","webSocket":1}`, "")
	if want := `{"status":200,"statusText":"","headers":"a\nb"}`; got != want {
		t.Errorf("got %s, %v; want %s", got, err, want)
	}
	const request = `{"method":"GET","url":"http://a/","headers":{}}`
	if _, err := cleanHead("Request", request, ""); err == nil {
		t.Error("headers that are no text are accepted")
	}
}
