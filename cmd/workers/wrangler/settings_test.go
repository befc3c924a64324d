package wrangler

import (
	"fmt"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/actor/workers/program"
)

func mustRead(t *testing.T, o Options) *Project {
	t.Helper()
	p, err := Read(o)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func TestDotEnvChoosesTheEnvironment(t *testing.T) {
	enter(t, files{"wrangler.jsonc": config(`"env": {"a": {}, "b": {}, "c": {}}`)})
	write(t, files{".env": "A=\xe4"})
	says(t, mustRead(t, Options{}).Warnings, "cannot read .env")
	write(t, files{".env": "# \xe4\nCLOUDFLARE_ENV=a"})
	_, err := Read(Options{})
	says(t, err, "cannot read .env")
	for _, save := range savedAs {
		write(t, files{".env": save("NEXT=b\nCLOUDFLARE_ENV=a")})
		same(t, mustRead(t, Options{}).Name, "app-a")
	}
	write(t, files{".env.local": "CLOUDFLARE_ENV=${NEXT}"})
	same(t, mustRead(t, Options{}).Name, "app-b")
	same(t, mustRead(t, Options{Env: "c"}).Name, "app-c")

	t.Chdir("src")
	says(t, mustRead(t, Options{}).Warnings, "or pass --env b")
	same(t, mustRead(t, Options{Dir: ".."}).Name, "app-b")
	t.Setenv("CLOUDFLARE_ENV", "c")
	same(t, mustRead(t, Options{Dir: ".."}).Name, "app-c")
}

func TestDotEnvReachesTheBuild(t *testing.T) {
	enter(t, files{"wrangler.jsonc": config(`"build": {"command": "echo $OF_THE_FILE"}`),
		".env": "OF_THE_FILE=1\nNODE_ENV=test"})
	var out strings.Builder
	p := mustRead(t, Options{Output: &out})
	same(t, p.RunCommand(t.Context()), nil)
	same(t, out.String()+p.code.Define["process.env.NODE_ENV"], "1\n\"test\"")
}

func TestLocalValuesOverrideVarsBesideDeclaredSecrets(t *testing.T) {
	for _, name := range []string{".dev.vars", ".env"} {
		enter(t, files{name: "THE_KEY=k\nTHE_API=local\nOTHER=1", "wrangler.jsonc": config(
			`"vars": {"THE_API": "live"}, "secrets": {"required": ["THE_KEY"]}`)})
		says(t, fmt.Sprint(mustRead(t, Options{}).Secrets()), "map[THE_API:local THE_KEY:k] <nil>")
	}
	t.Setenv("CLOUDFLARE_LOAD_DEV_VARS_FROM_DOT_ENV", "false")
	says(t, fmt.Sprint(mustRead(t, Options{}).Secrets()), "map[] <nil>")
}

func TestProjectIsFoundAboveTheWorkingDirectory(t *testing.T) {
	enter(t, files{"inner/wrangler.toml": "name = 'inner'\nmain = 'i.js'", "inner/a/b/c": "",
		"link": "-> inner/a/b"})
	_, err := Read(Options{Dir: "src"})
	says(t, err, "cannot find wrangler.json")
	t.Chdir("link")
	same(t, mustRead(t, Options{}).Name, "inner")
}

func TestInstalledPackageWinsWithoutNodeCompat(t *testing.T) {
	enter(t, files{"src/index.ts": `export { default } from "punycode"`,
		"node_modules/punycode/index.js": `export default "the package"`})
	for keys, want := range map[string]string{
		`"2025-01-01"`: "the package",
		`"2024-01-01", "compatibility_flags": ["nodejs_compat"]`: "the package",
		`"2025-01-01", "compatibility_flags": ["nodejs_compat"]`: `"node:punycode"`,
	} {
		write(t, files{"wrangler.jsonc": config(`"compatibility_date": ` + keys)})
		_, u := build(t, Options{})
		says(t, string(u.Code), want)
		again, err := Rebundle(u, nil)
		same(t, err, nil)
		says(t, string(again.Code), want)
	}
}

func TestKeysWithoutEffectWarn(t *testing.T) {
	enter(t, files{"wrangler.jsonc": config(`"keep_vars": true, "keep_names": false,
		"dev": {"port": 8787, "ip": "localhost", "local_protocol": "https"},
		"routes": ["https://a.test/*", {"pattern": "a.test/api/*"}], "secrets": {"require": ["A"]}`)})
	for dev, want := range map[bool][]string{false: {"secrets.require "},
		true: {"secrets.require ", "dev.port", "dev.local_protocol"}} {
		p := mustRead(t, Options{Dev: dev})
		same(t, len(p.Warnings), len(want))
		for _, text := range want {
			says(t, p.Warnings, text)
		}
		same(t, p.code.buildOptions("", "", nil).KeepNames, false)
	}
}

func TestPastedCharactersAreNamed(t *testing.T) {
	for _, c := range [][3]string{
		{"wrangler.toml", "name\u00a0= 'a'", "U+00A0"},
		{"wrangler.toml", "name =\u00a0'a'", "U+00A0"},
		{"wrangler.toml", "\u00a0name = 'a'", "U+00A0"},
		{"wrangler.toml", "name = 'a'\u00a0", "U+00A0"},
		{"wrangler.toml", "name = “a”", "straight quote"},
		{"wrangler.jsonc", "{\u00a0}", "U+00A0"},
	} {
		enter(t, files{c[0]: c[1]})
		_, err := Read(Options{})
		says(t, err, c[2])
	}
}

func TestAssetRulesAsPeopleSaveThem(t *testing.T) {
	for _, save := range savedAs {
		enter(t, files{"wrangler.jsonc": withAssets, "public/.assetsignore": "_*",
			"public/_redirects": save("/ä\t/b?c#d\u00a0301 # moved\n\nx/* https://a.test\n/y /z 404"),
			"public/_headers":   save("/b\n  A: 1\n# c\n/*\n\t! B\n/*/*\n  Lost: 1\n/b\na : 2:3")})
		p := mustRead(t, Options{})
		rules, err := p.readAssetRules()
		same(t, fmt.Sprint(rules, err), "&{[{/%C3%A4 /b?c#d 301} {/x/* https://a.test/ 302}] "+
			"[{/* [b] map[]} {/b [] map[a:1, 2:3]}]} <nil>")
		same(t, len(p.Warnings), 2)
		says(t, p.Warnings, "public/_redirects:4: the rule is ignored: the status")
		says(t, p.Warnings, "public/_headers:6: ")
	}
}

func TestInvalidRedirectsNameTheirCause(t *testing.T) {
	var p redirectParser
	for i := range maxDynamicRedirects {
		same(t, p.parseLine(fmt.Sprintf("/%d/* /", i)), nil)
	}
	for line, want := range map[string]string{"/a": "want a source", "/a b": "must begin with /",
		"https://a.test/ /": "without a host", "/a https://a.test 200": "needs a path",
		"/* /index.html 200": "not_found_handling", "/1/* /b": "already has", "/:a/:a /": "once",
		"/a /b": "move static rules", "/a /" + strings.Repeat("b", maxRuleLine): "characters"} {
		says(t, p.parseLine(line), want)
	}
}

func FuzzAssetRules(f *testing.F) {
	f.Add("/a/:b/* https://a.test/:splat 301\nhttps://:c.test/*\nA: b\n! C")
	f.Fuzz(func(t *testing.T, text string) {
		r, h := redirectParser{}, headerParser{rules: map[string]*program.HeaderRule{}}
		for line := range strings.SplitSeq(text, "\n") {
			_, _ = r.parseLine(line), h.parseLine(line)
		}
		for _, rule := range r.rules {
			if !strings.HasPrefix(rule.From, "/") {
				t.Errorf("the source %q is no path", rule.From)
			}
		}
	})
}
