package wrangler

import (
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
	"time"
)

const pagesConfig = `{"name": "app", "compatibility_date": "2025-10-08",
	"pages_build_output_dir": "site"}`

func TestPagesServeNeitherCodeNorRoutes(t *testing.T) {
	const code = "export default { fetch() {} }"
	for _, main := range []string{"site/_worker.js", "site/_worker.js/index.js"} {
		enter(t, files{"wrangler.json": pagesConfig, main: code, "site/index.html": "",
			"site/functions/a.js": code, "site/a/functions/b.txt": "",
			"site/_routes.json": `{"version": 1, "include": ["/api/*"], "exclude": ["/a", "/b*"]}`})
		_, u := build(t, Options{})
		same(t, slices.Sorted(maps.Keys(u.Assets.Files)), []string{"/a/functions/b.txt", "/index.html"})
		same(t, u.Assets.RunWorkerFirst, []string{"/api/*", "/api", "!/a", "!/a/", "!/b*"})
		same(t, u.Assets.NotFoundHandling, "single-page-application")
		same(t, load(t, u).Handlers, []string{"fetch"})
	}
}

func TestPagesWithoutTheirBuildAreRefused(t *testing.T) {
	for want, own := range map[string]files{
		"run the project's build": {},
		"pages functions build":   {"site/index.html": "", "functions/a.js": ""},
		"must begin with /":       {"site/_worker.js": "", "site/_routes.json": `{"include": ["a"]}`},
		"at least one path":       {"site/_worker.js": "", "site/_routes.json": `{"exclude": ["/"]}`},
	} {
		own["wrangler.json"] = pagesConfig
		enter(t, own)
		_, _, err := tryBuild(t, Options{})
		says(t, err, want)
	}
}

func TestPagesDeployProductionUnderTheirOwnName(t *testing.T) {
	enter(t, files{"site/index.html": "", "wrangler.json": `{"vars": {"V": "top"}, "env": {
		"production": {"vars": {"V": "live"}}, "preview": {"vars": {"V": "trial"}}},` +
		pagesConfig[1:]})
	for o, want := range map[Options]string{
		{Dev: true}:                     `app "top" "1"`,
		{Deploys: true}:                 `app "live" "1"`,
		{Env: "production"}:             `app "live" "1"`,
		{Deploys: true, Env: "preview"}: `app-preview "trial" "1"`,
	} {
		_, u := build(t, o)
		same(t, fmt.Sprintf("%s %s %s", u.Worker, u.Vars["V"], u.Vars["CF_PAGES"]), want)
	}
}

func TestPagesWarnOfFunctionsThatAreNotCompiled(t *testing.T) {
	enter(t, files{"wrangler.json": pagesConfig, "functions/api/a.js": "",
		"site/_worker.js/index.js": "export default { fetch() {} }"})
	for age, want := range map[time.Duration]bool{time.Hour: false, -time.Hour: true} {
		if err := os.Chtimes("functions/api/a.js", time.Time{}, time.Now().Add(-age)); err != nil {
			t.Fatal(err)
		}
		p, _ := build(t, Options{})
		same(t, strings.Contains(fmt.Sprint(p.Warnings), "a.js has changed since"), want)
	}
}
