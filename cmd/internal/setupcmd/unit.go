package setupcmd

import (
	"crypto/sha256"
	_ "embed"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"text/template"
	"unicode"
)

//go:embed unit.service.tmpl
var unitTemplate string

const unitHeader = "# Written by setup. Change it with setup, or `systemctl edit`. Checksum: "

// formatUnit returns the unit. Its first line has a checksum of the rest.
func formatUnit(s *settings, l layout) (string, error) {
	command := s.formatService(l)
	for _, text := range slices.Concat(command, slices.Collect(maps.Values(s.Env))) {
		if strings.ContainsFunc(text, unicode.IsControl) { // it could begin a line of its own
			return "", errors.New("a setting has a line break or a control character; remove it")
		}
	}
	fields := struct{ Command, Env, Writable string }{
		Command:  strings.ReplaceAll(quoteForUnit(command...), "$", "$$"),
		Env:      strings.ReplaceAll(l.envFile(), "%", "%%"), // systemd takes no quotes here
		Writable: quoteForUnit(l.tlsDir(), "-"+l.data),
	}
	if isDirectory(s.backup()) {
		fields.Writable += " " + quoteForUnit("-"+s.backup())
	}
	var b strings.Builder
	err := template.Must(template.New("").Parse(unitTemplate)).Execute(&b, fields)
	return formatHeader(b.String()) + "\n" + b.String(), err
}

func formatHeader(body string) string {
	return fmt.Sprintf("%s%.4x", unitHeader, sha256.Sum256([]byte(body)))
}

// isUnedited reports whether a unit is as some version of setup has written it.
func isUnedited(unit string) bool {
	header, body, _ := strings.Cut(unit, "\n")
	return header == formatHeader(body)
}

var plainWord = regexp.MustCompile(`^[\w./:,=@+%-]+$`)

// quoteForUnit quotes words so that systemd reads them unchanged.
func quoteForUnit(words ...string) string {
	return strings.ReplaceAll(joinWords(words, strconv.Quote), "%", "%%")
}

func joinWords(words []string, quote func(string) string) string {
	words = slices.Clone(words)
	for i, w := range words {
		if !plainWord.MatchString(w) {
			words[i] = quote(w)
		}
	}
	return strings.Join(words, " ")
}

// formatEnv returns a file that both systemd and a shell can read.
func formatEnv(env map[string]string) string {
	escape := strings.NewReplacer(`\`, `\\`, `"`, `\"`, "$", `\$`, "`", "\\`")
	quote := func(s string) string { return `"` + escape.Replace(s) + `"` }
	var b strings.Builder
	for _, name := range slices.Sorted(maps.Keys(env)) {
		fmt.Fprintf(&b, "%s=%s\n", name, joinWords([]string{env[name]}, quote))
	}
	return b.String()
}
