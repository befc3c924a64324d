package wrangler

import (
	"bytes"
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/ringfence/ringfence/cmd/internal/workers/dotenv"
)

const envVariable = "CLOUDFLARE_ENV"

// loadEnviron sets environ, and chooses the environment. Wrangler adds the .env files of its
// working directory to its own variables before it reads the configuration. Without that step,
// `deploy` would replace production where Wrangler deploys staging.
func (p *Project) loadEnviron() error {
	dir, err := realPath(cmp.Or(p.o.Dir, "."))
	if err != nil {
		return fmt.Errorf("cannot read the project: %w", err)
	}
	p.secretsEnv = cmp.Or(p.o.Env, os.Getenv(envVariable))
	if p.environ, err = p.readEnviron(dir); err != nil {
		return err
	}
	if p.o.Env = cmp.Or(p.o.Env, p.environ[envVariable]); p.o.Env != "" || dir == p.home {
		return nil
	}
	if unused, _ := p.readEnviron(p.home); unused[envVariable] != "" {
		p.Warnings = append(p.Warnings, fmt.Sprintf("%s in the project's .env counts only in %s, "+
			"so the top level is used; run the command there, or pass --env %s",
			envVariable, p.home, unused[envVariable]))
	}
	return nil
}

// readEnviron returns the variables of the process and of the .env files in dir. A file may be
// encrypted or belong to another tool, so an unreadable one is an error only if it could choose
// the environment.
func (p *Project) readEnviron(dir string) (map[string]string, error) {
	var all []dotenv.Variable
	for _, file := range p.findEnvFiles(dir, p.o.Env) {
		more, err := readVariables(file)
		if err != nil {
			if raw, _ := os.ReadFile(file); bytes.Contains(raw, []byte(envVariable)) &&
				p.secretsEnv == "" {
				return nil, err
			}
			p.Warnings = append(p.Warnings, err.Error())
		}
		all = append(all, more...)
	}
	return dotenv.Expand(all, readProcessEnviron()), nil
}

// findEnvFiles returns the .env files in dir. Later ones override earlier ones.
func (p *Project) findEnvFiles(dir, env string) (found []string) {
	names := []string{".env", ".env.local"}
	if env != "" {
		names = append(names, ".env."+env, ".env."+env+".local")
	}
	for _, name := range names {
		// Python's tools make a directory with the name .env.
		if file := filepath.Join(dir, name); p.looksFor(file) && isFile(file) {
			found = append(found, file)
		}
	}
	return found
}

func readProcessEnviron() map[string]string {
	all := map[string]string{}
	for _, entry := range os.Environ() {
		name, value, _ := strings.Cut(entry, "=")
		all[name] = value
	}
	return all
}
