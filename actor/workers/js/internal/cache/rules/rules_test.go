package rules

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

var now = time.Date(2026, 6, 1, 0, 0, 0, 0, time.UTC)

// header reads "name: value | name: value".
func header(text string) Header {
	return Header(strings.NewReplacer(": ", "\n", " | ", "\n").Replace(text))
}

func TestLifetimes(t *testing.T) {
	const never = -1
	for _, c := range []struct {
		status  int
		header  string
		seconds int64
	}{
		{200, "", 7200}, {301, "", 7200}, {302, "", 1200}, {303, "", 1200}, {404, "", 180},
		{410, "", 180}, {500, "", never}, {200, "cache-control: public", 7200},
		{500, "cache-control: MAX-AGE=5", 5},
		{304, "cache-control: max-age=5", never},
		{200, "cache-control: max-age=5 | cache-control: s-maxage=9", 9},
		{200, "cache-control: max-age=5.7, stale-while-revalidate=60", 5},
		{200, "cache-control: max-age=99999999999999999999", maxSeconds},
		{200, "cache-control: max-age=5 | age: 2", 3},
		{200, "cache-control: max-age=5; private", never},
		{200, "cache-control: max-age=5, no-cache", 0},
		{200, "expires: Mon, 01 Jun 2026 00:01:00 GMT | age: 30", 60},
		{200, "cache-control: max-age=5 | age: 2 | cf-cache-status: HIT", 5},
		{200, "expires: 2026-06-01T00:01:00.000Z", 60},
		{200, "expires: Mon Jun 01 2026 02:01:00 GMT+0200 (Central European Summer Time)", 60},
		{200, "expires: soon", 0},
		{200, "set-cookie: a", never},
		{200, `set-cookie: a | cache-control: private="X, Set-Cookie", max-age=5`, 5},
		{200, "set-cookie: a | cache-control: private=x", never},
		{200, "cache-control: no-store | cdn-cache-control: max-age=5", 5},
		{200, "cloudflare-cdn-cache-control: no-store | cdn-cache-control: max-age=5", never},
	} {
		got := int64(never)
		if s, ok := Admit("", Head{Status: c.status, Header: header(c.header)}, now); ok {
			got = int64(s.Expires.Sub(now) / time.Second)
		}
		if got != c.seconds {
			t.Errorf("%d with %q lives for %d s, want %d", c.status, c.header, got, c.seconds)
		}
	}
}

func TestRangesFitTheirBody(t *testing.T) {
	s, _ := Admit("", Head{Status: 200, Header: header(`etag: "a"`)}, now)
	for request, want := range map[string]string{
		"range: bytes=0-0":                    "206 1",
		"range: bytes=-0":                     "416 0",
		"range: bytes=3-99999999999999999999": "206 7",
		"range: bytes=0-1, 20-30":             "206 2",
		"range: bytes=0-, 0-":                 "200 10",
		"range: lines=0-1":                    "200 10",
		`range: bytes=0-1 | if-range: "a"`:    "206 2",
		`range: bytes=0-1 | if-range: "b"`:    "200 10",
	} {
		a := s.Answer(header(request), 10, now, nil)
		if got := fmt.Sprint(a.Status, a.Length()); got != want {
			t.Errorf("%s: got the status and length %s, want %s", request, got, want)
		}
	}
}

func FuzzAnswer(f *testing.F) {
	f.Add("range\nbytes=0-1,-3", "cache-control\nmax-age=5\nvary\nrange", uint16(10))
	f.Fuzz(func(t *testing.T, request, response string, size uint16) {
		s, _ := Admit(Header(request), Head{Status: 200, Header: Header(response)}, now)
		for _, p := range s.Answer(Header(request), int64(size), now, now.String).Parts {
			if p.Start < 0 || p.Length < 0 || p.Start+p.Length > int64(size) {
				t.Errorf("%+v is outside a body of %d bytes", p, size)
			}
		}
	})
}
