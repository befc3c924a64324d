package wrangler

import (
	"cmp"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// Secrets returns the secrets for `dev`: those of .dev.vars, or else of .env. If the configuration
// lists its secrets, only those count, and without .dev.vars the environment may set them.
func (p *Project) Secrets() (map[string]string, error) {
	all, err := p.devVars()
	if all == nil && err == nil {
		all, err = p.dotEnv()
	}
	if err != nil || !p.declaresSecrets {
		return all, err
	}
	maps.DeleteFunc(all, func(name, _ string) bool {
		return !slices.Contains(p.upload.Required, name)
	})
	return all, nil
}

// devVars returns nil if there is no such file. An environment's own file replaces the general one.
func (p *Project) devVars() (map[string]string, error) {
	names := []string{".dev.vars"}
	if p.o.Env != "" {
		names = []string{".dev.vars." + p.o.Env, ".dev.vars"}
	}
	for _, dir := range []string{p.home, p.dir} {
		for _, name := range names {
			if file := filepath.Join(dir, name); p.looksFor(file) {
				all := map[string]string{}
				return all, readVariables(file, all)
			}
		}
	}
	return nil, nil
}

// dotEnv merges the files, and replaces the variables in their values.
func (p *Project) dotEnv() (map[string]string, error) {
	names := []string{".env", ".env.local"}
	if p.o.Env != "" {
		names = append(names, ".env."+p.o.Env, ".env."+p.o.Env+".local")
	}
	raw := map[string]string{}
	for _, name := range names {
		// Python's tools make a directory with the name .env.
		if file := filepath.Join(p.home, name); p.looksFor(file) && isFile(file) {
			if err := readVariables(file, raw); err != nil {
				return nil, err
			}
		}
	}
	all := map[string]string{}
	for name := range raw {
		expand(name, raw, all)
	}
	for _, name := range p.upload.Required {
		if text, ok := os.LookupEnv(name); ok {
			all[name] = text
		}
	}
	return all, nil
}

// assignment is the grammar of the package dotenv, which Wrangler uses. Libraries for Go differ
// from it: they refuse lines that it skips, and replace variables that it keeps.
var assignment = regexp.MustCompile(`(?m)^\s*(?:export\s+)?([\w.-]+)(?:\s*=\s*?|:\s+?)` +
	`(\s*'(?:\\'|[^'])*'|\s*"(?:\\"|[^"])*"|\s*` + "`(?:\\\\`|[^`])*`" + `|[^#\n]+)?\s*(?:#.*)?$`)

func readVariables(file string, into map[string]string) error {
	text, err := readText(file)
	lines := strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(string(text))
	for _, m := range assignment.FindAllStringSubmatch(lines, -1) {
		v := strings.TrimSpace(m[2])
		if len(v) >= 2 && v[0] == v[len(v)-1] && strings.ContainsAny(v[:1], "'\"`") {
			if v[0] == '"' {
				v = strings.NewReplacer(`\n`, "\n", `\r`, "\r").Replace(v)
			}
			v = v[1 : len(v)-1]
		}
		into[m[1]] = v
	}
	return err
}

var reference = regexp.MustCompile(`\\\$|\$\{(\w+)(?::?-([^{}]*))?\}|\$([A-Za-z_]\w*)`)

// maxExpanded bounds a value, because each variable can double it. A deployment refuses far less.
const maxExpanded = 1 << 20

// expand returns a variable with $NAME, ${NAME} and ${NAME:-DEFAULT} replaced, and adds it to done.
func expand(name string, raw, done map[string]string) string {
	text, set := raw[name]
	if _, begun := done[name]; set && !begun {
		done[name] = "" // for a variable that leads back to itself
		size := 0
		done[name] = reference.ReplaceAllStringFunc(text, func(ref string) string {
			if ref == `\$` || size > maxExpanded {
				return "$"
			}
			m := reference.FindStringSubmatch(ref)
			text := cmp.Or(expand(m[1]+m[3], raw, done), m[2])
			size += len(text)
			return text
		})
	}
	return done[name]
}
