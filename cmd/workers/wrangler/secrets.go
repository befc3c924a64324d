package wrangler

import (
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/ringfence/ringfence/cmd/internal/workers/dotenv"
)

// Secrets returns the secrets for `dev`: those of .dev.vars, or else of .env. If the configuration
// lists its secrets, only those and the names in vars count, and without .dev.vars the process's
// environment may set them.
func (p *Project) Secrets() (map[string]string, error) {
	all, err := p.devVars()
	if all == nil && err == nil {
		all, err = p.dotEnv()
	}
	if err != nil {
		return all, err
	}
	databases := p.findLocalDatabases(all)
	maps.DeleteFunc(all, func(name, _ string) bool {
		return p.declaresSecrets && p.upload.Vars[name] == nil &&
			!slices.Contains(p.upload.Required, name)
	})
	maps.Copy(all, databases)
	return all, nil
}

// devVars returns nil if there is no such file. An environment's own file replaces the general one.
func (p *Project) devVars() (map[string]string, error) {
	names := []string{".dev.vars"}
	if p.secretsEnv != "" {
		names = []string{".dev.vars." + p.secretsEnv, ".dev.vars"}
	}
	for _, dir := range []string{p.home, p.dir} {
		for _, name := range names {
			if file := filepath.Join(dir, name); p.looksFor(file) {
				all, err := readVariables(file)
				return dotenv.Collect(all), err
			}
		}
	}
	return nil, nil
}

// dotEnv merges the files, and replaces the variables in their values.
func (p *Project) dotEnv() (map[string]string, error) {
	if strings.EqualFold(p.environ["CLOUDFLARE_LOAD_DEV_VARS_FROM_DOT_ENV"], "false") {
		return map[string]string{}, nil
	}
	var all []dotenv.Variable
	for _, file := range p.findEnvFiles(p.home, p.secretsEnv) {
		more, err := readVariables(file)
		if err != nil {
			return nil, err
		}
		all = append(all, more...)
	}
	if p.declaresSecrets || strings.EqualFold(p.environ["CLOUDFLARE_INCLUDE_PROCESS_ENV"], "true") {
		return dotenv.Expand(all, readProcessEnviron()), nil
	}
	return dotenv.Expand(all, nil), nil
}

func readVariables(file string) ([]dotenv.Variable, error) {
	text, err := readText(file)
	all, _ := dotenv.Parse(string(text))
	return all, err
}
