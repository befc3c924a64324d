package tail

import (
	"testing"
	"time"
)

func TestOnlyTokensInPathsAreHidden(t *testing.T) {
	for _, token := range []string{"9f86d081884c7d659a2feaa0c55ad015", "V1StGXR8_Z5jdHi6B-myT",
		"12345678-1234-4123-8123-abcdefabcdef", "eyJhbGciOiJIUzI1NiJ9.eyJhIjoxfQ.c2ln",
		"MZXW6YTBOIQXEZLTMV2A", "qwhfkzmxnvbtrpldsgjcyeua", "dG9rZW4%2BdG9rZW4%3D"} {
		if got := HidePathTokens("/reset/" + token + "/new"); got != "/reset/[hidden]/new" {
			t.Errorf("got %s", got)
		}
	}

	for _, path := range []string{"", "/", "/orders/4711", "/blog/10-ways-to-bid-in-2026",
		"/assets/index-BxK3f9aQ.js", "/api/getUserProfileSettings", "/internationalization",
		"/hooks/[secret STRIPE_WEBHOOK]", "/%E6%97%A5%E6%9C%AC%E8%AA%9E"} {
		if got := HidePathTokens(path); got != path {
			t.Errorf("%s became %s", path, got)
		}
	}
}

func TestLinesThatRepeatAPathHideItsToken(t *testing.T) {
	const path = "reset/9f86d081884c7d659a2feaa0c55ad015"
	r := &Record{Worker: "shop", Class: "shop", Key: path,
		Logs: []Log{{Msg: "GET /" + path}, {Msg: "reset for ann"}}}

	got := r.WithoutPathTokens().Logs
	if got[0].Msg != "GET /reset/[hidden]" || got[1].Msg != "reset for ann" {
		t.Errorf("a reader sees %v", got)
	}
	if r.Logs[0].Msg != "GET /"+path {
		t.Errorf("an admin sees %v", r.Logs)
	}
}

func TestErrorThatRepeatsAPathHidesItsToken(t *testing.T) {
	for text, want := range map[string]string{
		"no /dG9rZW4%2BdG9rZW4%3D here": "no /[hidden] here",
		"dG9rZW4+dG9rZW4= has expired":  "[hidden] has expired",
		"cut at dG9rZW4+dG9rZ…":         "cut at [hidden]",
		"no reset for ann":              "no reset for ann",
	} {
		r := &Record{Worker: "shop", Class: "shop", Key: "reset/dG9rZW4%2BdG9rZW4%3D", Error: new(text)}
		if got := *r.WithoutPathTokens().Error; got != want || *r.Error != text {
			t.Errorf("a reader sees %q, and an admin %q", got, *r.Error)
		}
	}
}

func TestCountersDoNotDependOnAHiddenToken(t *testing.T) {
	const path = "reset/9f86d081884c7d659a2feaa0c55ad015"
	var h Hub
	for range 2 * keptRecords {
		h.Add(&Record{At: time.Now(), Worker: "shop", Class: "shop", Key: path, Error: new(path)}, true)
	}

	for text, isVisible := range map[string]bool{"reset/": true, "reset/9f": false} {
		for _, f := range []Filter{{Prefix: text}, {Prefix: text, HidesTokens: true},
			{Search: text, HidesTokens: true}} {
			a, err := h.Read(t.Context(), &Question{Reader: "r", Filter: f, Since: time.Hour})
			h.Close()
			if err != nil {
				t.Fatal(err)
			}
			if want := isVisible || !f.HidesTokens; a.Last > 0 != want || a.Omitted > 0 != want {
				t.Errorf("%+v: last is %d, and %d are omitted", f, a.Last, a.Omitted)
			}
		}
	}
}

func TestSearchesForIDsAreToldFromSearchesForWords(t *testing.T) {
	for text, want := range map[string]bool{
		"order 0b9c7a1e-5f43-4c1d-9a55-3d2f6e8b7c10": true,
		"01ARZ3NDEKTSV4RRFFQ69G5FAV":                 true,
		"orders/0b9c7a1e":                            true,

		"":                                    false,
		"DOMException":                        false,
		"TypeError: cannot ship order 123456": false,
	} {
		if got := ResemblesPathToken(text); got != want {
			t.Errorf("%q: got %v, want %v", text, got, want)
		}
	}
}
