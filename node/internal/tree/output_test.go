package tree

import (
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// outputTerms are checked in the program's strings, in addition to manualTerms.
var outputTerms = []term{
	{`moment`, "restore point"},
	{`bases?`, "base snapshot"},
	{`(go|goes|going|went) on`, "continues"},
	{`(is|are) no`, "is not a"},
	{`come in time`, "timed out"},
	{`has no place`, "matches no field"},
	{`old way`, "old code path"},
	{`(its|other|few) copies (of|agree|until)|its copy|(from|of) a copy$`, "replica"},
	{`(gave|gives|are) no keys|(renew|check) the keys`, "credentials"},
}

// keptTexts may stand in a string, although they have a word to avoid.
var keptTexts = regexp.MustCompile(`(?i)` + strings.Join([]string{
	`is no member of this cluster`, // operators search their logs for it
	`^at the moment$`,              // a value in the JSON of restore
	`^base accent case`,            // values of an option of Intl.Collator
	// The names of figures in the JSON of bench.
	`^(p99 .*calm|processor of a node with them)$`,
	// Plain English, the full term, and names of flags and directives.
	`\bthere (is|are) no\b`, `no longer`, `a moment ago|(wait|closed for) a moment`,
	`base snapshot`, `base-\w+`,
}, "|"))

// notOutput are the folders whose strings only contributors see.
var notOutput = regexp.MustCompile(`^(node/internal/sim|cmd/internal/e2e/(nemesis|drill))(/|$)`)

// TestOutputUsesTheManualsTerms: users look up in the manual what a command has printed.
func TestOutputUsesTheManualsTerms(t *testing.T) {
	top, findTerm := root(t), compileOutputTerms()
	check := func(file string, texts []string) {
		for _, text := range texts {
			if found, write := findTerm(text); found != "" {
				t.Errorf("%s says %q in %.80q; write %q", file[len(top)+1:], found, text, write)
			}
		}
	}
	for dir := range readModule(t) {
		files, _ := filepath.Glob(filepath.Join(top, dir, "*.go"))
		for _, file := range files {
			if !notOutput.MatchString(dir) && !strings.HasSuffix(file, "_test.go") {
				check(file, readGoStrings(t, file, nil))
			}
		}
	}
	for _, dir := range []string{"node/admin/console", "actor/workers/js/runtime",
		"actor/workers/js/runtime/*"} {
		files, _ := filepath.Glob(filepath.Join(top, dir, "*.js"))
		if len(files) == 0 {
			t.Errorf("%s has no scripts", dir)
		}
		for _, file := range files {
			check(file, readScriptStrings(t, file))
		}
	}
}

func TestWordsToAvoidAreFoundInStrings(t *testing.T) {
	findTerm := compileOutputTerms()
	for code, want := range map[string]string{
		`"FROM\tMOMENT\tOF IT"`:             "moment",
		`"it is " + "under " + "way"`:       "under way",
		`"%q is no path" + x`:               "is no",
		`"it has no base yet"`:              "base",
		`"there is no base snapshot"`:       "",
		`f("moment", x) // it goes on anew`: "",
	} {
		got := ""
		for _, text := range readGoStrings(t, "", "package p; var _ = "+code) {
			found, _ := findTerm(text)
			got += found
		}
		if got != want {
			t.Errorf("%s: found %q, want %q", code, got, want)
		}
	}
}

// compileOutputTerms returns a function that finds a word to avoid, and what to write for it. It
// passes a string of one word, which is a key, a path or a value for programs.
func compileOutputTerms() func(text string) (found, write string) {
	terms := slices.Concat(manualTerms, outputTerms)
	var groups []string
	for i, w := range terms {
		groups = append(groups, `(?P<t`+strconv.Itoa(i)+`>`+w.avoid+`)`)
	}
	avoid := regexp.MustCompile(`\b(?:` + strings.Join(groups, "|") + `)\b`)
	return func(text string) (found, write string) {
		words := strings.Fields(strings.ToLower(text))
		if text = strings.Join(words, " "); len(words) < 2 || !avoid.MatchString(text) {
			return "", ""
		}
		m := avoid.FindStringSubmatch(keptTexts.ReplaceAllString(text, "…"))
		for i, w := range terms {
			if m != nil && m[avoid.SubexpIndex("t"+strconv.Itoa(i))] != "" {
				return m[0], w.write
			}
		}
		return "", ""
	}
}

// readGoStrings returns the string literals of a file. Those that + joins count as one, because a
// line may break within a phrase.
func readGoStrings(t *testing.T, name string, src any) (texts []string) {
	file, err := parser.ParseFile(token.NewFileSet(), name, src, parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	next := map[token.Pos]token.Pos{} // from the end of a left operand to the right one
	var end token.Pos                 // of the last string
	for n := range ast.Preorder(file) {
		if sum, ok := n.(*ast.BinaryExpr); ok && sum.Op == token.ADD {
			next[sum.X.End()] = sum.Y.Pos()
		}
		if s, ok := n.(*ast.BasicLit); ok && s.Kind == token.STRING {
			if next[end] != s.Pos() {
				texts = append(texts, "")
			}
			text, _ := strconv.Unquote(s.Value) // the parser has checked it
			texts[len(texts)-1] += text
			end = s.End()
		}
	}
	return texts
}

var (
	scriptToken = regexp.MustCompile(
		`//.*|/\*(?s:.*?)\*/|"(?:\\.|[^"\\\n])*"|'(?:\\.|[^'\\\n])*'|` + "`[^`\n]*`")
	placeholder = regexp.MustCompile(`\$\{[^}]*\}?`)
)

// readScriptStrings returns the strings of a JavaScript file that fit on one line.
func readScriptStrings(t *testing.T, name string) (texts []string) {
	code, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	for _, s := range scriptToken.FindAllString(string(code), -1) {
		if s[0] != '/' {
			texts = append(texts, placeholder.ReplaceAllString(s[1:len(s)-1], "…"))
		}
	}
	return texts
}
