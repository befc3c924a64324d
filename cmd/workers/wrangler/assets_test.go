package wrangler

import (
	"maps"
	"os"
	"slices"
	"testing"
)

var withAssets = config(`"assets": {"directory": "public", "run_worker_first": true}`)

func TestAssetsAndWhatIsIgnored(t *testing.T) {
	enter(t, files{"wrangler.jsonc": withAssets, "secret": "s",
		"public/.assetsignore": "\ufeff# c\r\n*.MAP\r\n!keep.map\r\n/top\r\n" +
			"logs/\r\nout\r\nd/**\r\n",
		"public/a.map": "", "public/x/keep.map": "", "public/top": "", "public/x/top": "",
		"public/x/logs/a": "", "public/logs": "", "public/.well-known/ä b": "text",
		"public/d/e": "",
		"public/out": "-> ../secret", "public/in": "-> x/top", "public/x/loop": "-> ..",
		"public/dangling": "-> nothing", "public/.dev.vars": "", "public/data/node1": ""})
	_, u := build(t, Options{Data: "public/data"})
	same(t, slices.Sorted(maps.Keys(u.Assets.Files)),
		[]string{"/.well-known/ä b", "/in", "/logs", "/x/keep.map", "/x/top"})
	same(t, string(u.Assets.Files["/.well-known/ä b"]), "text")
	same(t, u.Assets.RunWorkerFirst, []string{"/*"})
}

func TestPrivateFilesAreNoAssetsUnlessListed(t *testing.T) {
	own := files{"wrangler.jsonc": withAssets, "public/.git/config": "", "public/.env": "",
		"public/.env.example": "", "public/certs/ca.key": "", "public/certs/ca.crt": "",
		"public/.environment": "", "public/talk.key": "", "public/saved.key": "rfkey1-5d17",
		"public/token": "rf1_AAAA", "public/all.jsonl": `{"export":"begin","format":1}`,
		"public/data/1/FORMAT": "ringfence-data 2 node 1", "public/data/1/db/000001.log": "",
		"public/data/FORMAT": "csv", "public/shop.json": `{"export":true}`}
	want := []string{"/.environment", "/certs/ca.crt", "/data/FORMAT", "/shop.json", "/talk.key"}
	enter(t, own)
	_, u := build(t, Options{})
	same(t, slices.Sorted(maps.Keys(u.Assets.Files)), want)

	own["public/.assetsignore"] = "!.env.example"
	enter(t, own)
	_, u = build(t, Options{})
	same(t, slices.Sorted(maps.Keys(u.Assets.Files)), append([]string{"/.env.example"}, want...))
}

func TestAssetsThatAreRefused(t *testing.T) {
	for want, own := range map[string]files{
		"the link a/b leads out of the directory": {"public/a/b": "-> ../../wrangler.jsonc"},
		"the link up leads out of the directory":  {"public/up": "-> ../src"},
		"_worker.js would be public":              {"public/_worker.js": ""},
		"big has more than 25 MiB":                {"public/big": ""},
	} {
		own["wrangler.jsonc"] = withAssets
		enter(t, own)
		_ = os.Truncate("public/big", maxAssetSize+1) // only one has it
		_, _, err := tryBuild(t, Options{})
		says(t, err, want)
	}
	r := assetReader{size: maxAssetsSize, files: map[string][]byte{}}
	says(t, r.readFile("", "/a", 1), "more than 256 MiB together")
	for i := range maxAssets {
		r.files[index("", i)] = nil
	}
	r.size = 0
	says(t, r.readFile("", "/a", 1), "more than 20000 files")
}

func TestOnlyAssets(t *testing.T) {
	enter(t, files{"wrangler.jsonc": `{"name": "a", "assets": {"directory": "src"}}`})
	_, u := build(t, Options{})
	same(t, load(t, u).Handlers, []string{"fetch"})
}
