package main

import (
	"os"
	"strings"
	"testing"
	"testing/fstest"
)

const sampleNavigation = `# A comment.
Start
  README.md
  .github/RULES.md

Guides
  a/c/README.md
  a/README.md
  a/b/deep.md

Appendix
  a/b/deeper.md
`

func sampleRepository() fstest.MapFS {
	fsys := fstest.MapFS{}
	for name, text := range map[string]string{
		"go.mod": "module example.com/r\n",
		"README.md": `# R

Two
lines.

[a part](a/README.md#part), [rules](.github/RULES.md)
`,
		navigationFile:     sampleNavigation,
		".github/RULES.md": "# Rules\n\n[front](../README.md)\n",
		"a/README.md": "# A\n\n<!-- test: x -->\n[deep](b/deep.md#top) [code](a.go#L3) " +
			"[folder](b) [example](c) ![picture](p.png) [here](#part) [gone](gone.md) " +
			"`Get[int](ctx)`\n",
		"a/a.go":        "",
		"a/p.png":       "picture",
		"a/b/deep.md":   "# Deep\n\n[deeper](deeper.md)\n",
		"a/b/deeper.md": "# Deeper\n",
		"a/c/README.md": "# C\n",
		"a/unlinked.md": "# Unlinked\n",
	} {
		fsys[name] = &fstest.MapFile{Data: []byte(text)}
	}
	return fsys
}

func readSample(t *testing.T) *manual {
	t.Helper()
	m, err := readManual(sampleRepository())
	if err != nil {
		t.Fatal(err)
	}
	return m
}

func wantText(t *testing.T, got string, want ...string) {
	t.Helper()
	for _, text := range want {
		if !strings.Contains(got, text) {
			t.Errorf("want %q in:\n%.2000s", text, got)
		}
	}
}

func TestIndexFollowsTheNavigation(t *testing.T) {
	const want = `# R

> Two lines.

[llms-full.txt](llms-full.txt) has these pages in one file, without the appendix.

## Start

- [R](index.md)
- [Rules](github/RULES.md)

## Guides

- [C](a/c/index.md)
- [A](a/index.md)
- [Deep](a/b/deep.md)

## Appendix

- [Deeper](a/b/deeper.md)
`
	if got := readSample(t).index(); got != want {
		t.Errorf("llms.txt is:\n%s\nwant:\n%s", got, want)
	}
}

func TestLinksLeadToTheSiteOrTheRepository(t *testing.T) {
	files, err := readSample(t).siteFiles()
	if err != nil {
		t.Fatal(err)
	}

	wantText(t, string(files["a/index.md"]), "[deep](b/deep.md#top)", "[example](c/index.md)",
		"[code](https://example.com/r/blob/HEAD/a/a.go#L3)",
		"[folder](https://example.com/r/tree/HEAD/a/b)",
		"![picture](p.png)", "[here](#part)", "[gone](gone.md)", "`Get[int](ctx)`")
	wantText(t, string(files["index.md"]), "(a/index.md#part)", "(github/RULES.md)")
	wantText(t, string(files["github/RULES.md"]), "[front](../index.md)")
	wantText(t, string(files["a/p.png"]), "picture")
}

func TestFullTextNamesPagesFromTheTop(t *testing.T) {
	wantText(t, readSample(t).fullText(), "Page: a/README.md\n\n# A\n\n\n[deep](a/b/deep.md#top)",
		"Page: a/b/deep.md\n", "[front](README.md)")
}

func TestFullTextLinksToTheAppendixInTheRepository(t *testing.T) {
	text := readSample(t).fullText()
	wantText(t, text, "[deeper](https://example.com/r/blob/HEAD/a/b/deeper.md)")
	if strings.Contains(text, "# Deeper") {
		t.Errorf("the full text has the appendix:\n%s", text)
	}
}

func TestBadNavigationIsRefused(t *testing.T) {
	for want, navigation := range map[string]string{
		"links to a/README.md; add": "Start\nREADME.md\n",
		"in no section":             "README.md\n",
		"README.md twice":           sampleNavigation + "README.md\n",
		"open gone.md":              sampleNavigation + "gone.md\n",
	} {
		fsys := sampleRepository()
		fsys[navigationFile].Data = []byte(navigation)

		_, err := readManual(fsys)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("with the navigation %q, the error is %v; want %q", navigation, err, want)
		}
	}
}

func TestBadPagesAreRefused(t *testing.T) {
	for file, want := range map[string]string{
		"go.mod":       "names no module",
		navigationFile: "has no front page",
		"a/b/deep.md":  "a/b/deep.md: it has no title",
	} {
		fsys := sampleRepository()
		fsys[file].Data = []byte("Only text.\n")

		_, err := readManual(fsys)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("with a bad %s, the error is %v; want %q", file, err, want)
		}
	}
}

func TestFullTextOfThisRepository(t *testing.T) {
	m, err := readManual(os.DirFS("../.."))
	if err != nil {
		t.Fatal(err)
	}
	wantText(t, m.fullText(), "Page: cmd/docs/install.md\n", "Page: cmd/workers/d1.md\n")
}
