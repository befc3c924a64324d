package wrangler

import (
	"strings"
	"testing"
)

func TestRoutesAreRead(t *testing.T) {
	for _, c := range [][3]string{
		{`"route": "a.test/b*"`, "a.test/b*", ""},
		{`"route": {"pattern": "https://a.test/*", "zone_name": "a.test"}`, "https://a.test/*", ""},
		{`"route": "a.test/*", "routes": ["b.test/*", "c.test/"]`, "b.test/* c.test/", ""},
		{`"routes": [{"pattern": "a.test", "custom_domain": true}]`, "a.test", ""},
		{`"routes": [{"pattern": "a.test", "custom_domain": true, "enabled": false}]`, "", ""},
		{`"routes": ["https://a.test"]`, "https://a.test/", "matches only the path /"},
		{`"routes": ["a.test/*.png"]`, "a.test/*.png", `"a.test/*.png" is not a route`},
		{`"routes": [7]`, "", "routes[0] has no effect"},
		{`"routes": [{"zone_id": "7"}]`, "", "routes[0] has no effect"},
	} {
		enter(t, files{"wrangler.jsonc": config(c[0])})
		p := mustRead(t, Options{})
		same(t, strings.Join(p.upload.Routes, " "), c[1])
		if c[2] == "" {
			same(t, strings.Join(p.Warnings, " "), "")
		} else {
			says(t, p.Warnings, c[2])
		}
		same(t, len(mustRead(t, Options{Dev: true}).upload.Routes), 0)
	}
}

func TestRoutesOfAnEnvironmentReplaceBothKeys(t *testing.T) {
	for _, c := range [][3]string{
		{`"routes": ["a.test/*"]`, `"route": "b.test/*"`, "b.test/*"},
		{`"route": "a.test/*"`, `"routes": ["b.test/*"]`, "b.test/*"},
		{`"route": "a.test/*"`, `"routes": []`, ""},
		{`"route": "a.test/*"`, ``, "a.test/*"},
	} {
		enter(t, files{"wrangler.jsonc": config(c[0] + `, "env": {"staging": {` + c[1] + `}}`)})
		same(t, strings.Join(mustRead(t, Options{Env: "staging"}).upload.Routes, " "), c[2])
	}
}
