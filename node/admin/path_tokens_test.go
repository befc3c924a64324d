package admin

import (
	"testing"

	"github.com/ringfence/ringfence/actor/host/tail"
)

func TestOnlyTokensInPathsAreHidden(t *testing.T) {
	for _, token := range []string{"9f86d081884c7d659a2feaa0c55ad015", "V1StGXR8_Z5jdHi6B-myT",
		"12345678-1234-4123-8123-abcdefabcdef", "eyJhbGciOiJIUzI1NiJ9.eyJhIjoxfQ.c2ln",
		"MZXW6YTBOIQXEZLTMV2A", "qwhfkzmxnvbtrpldsgjcyeua", "dG9rZW4%2BdG9rZW4%3D"} {
		if got := hidePathTokens("/reset/" + token + "/new"); got != "/reset/[hidden]/new" {
			t.Errorf("got %s", got)
		}
	}

	for _, path := range []string{"", "/", "/orders/4711", "/blog/10-ways-to-bid-in-2026",
		"/assets/index-BxK3f9aQ.js", "/api/getUserProfileSettings", "/internationalization",
		"/hooks/[secret STRIPE_WEBHOOK]", "/%E6%97%A5%E6%9C%AC%E8%AA%9E"} {
		if got := hidePathTokens(path); got != path {
			t.Errorf("%s became %s", path, got)
		}
	}
}

func TestLinesThatRepeatAPathHideItsToken(t *testing.T) {
	const path = "reset/9f86d081884c7d659a2feaa0c55ad015"
	r := &tail.Record{Worker: "shop", Class: "shop", Key: path,
		Logs: []tail.Log{{Msg: "GET /" + path}, {Msg: "reset for ann"}}}

	got := withoutPathTokens(r).Logs
	if got[0].Msg != "GET /reset/[hidden]" || got[1].Msg != "reset for ann" {
		t.Errorf("a reader sees %v", got)
	}
	if r.Logs[0].Msg != "GET /"+path {
		t.Errorf("an admin sees %v", r.Logs)
	}
}
