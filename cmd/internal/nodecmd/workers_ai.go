package nodecmd

import (
	"cmp"
	"net/url"
	"path/filepath"
	"strings"
	"unicode"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/cmd/internal/shell/cli"
	"github.com/ringfence/ringfence/transport/secure"
)

// AIFlags name the server behind env.AI.
type AIFlags struct {
	url, keyFile string
	models       []string
	Server       *program.AIServer // set by Check; nil without the flags
}

// keepsFormatPrefix marks a model whose chats keep OpenAI's format.
const keepsFormatPrefix = "openai:"

func (f *AIFlags) Add(c *cobra.Command) {
	c.Flags().StringVar(&f.url, "ai-server", "",
		"`URL` of an OpenAI-compatible API for env.AI, such as http://localhost:11434/v1")
	c.Flags().StringArrayVar(&f.models, "ai-model", nil,
		"with --ai-server: a model of env.AI and the server's name for it, as `NAME=MODEL`; may "+
			"be repeated")
	c.Flags().StringVar(&f.keyFile, "ai-key-file", "", "with --ai-server: `file` with its API key")
}

func (f *AIFlags) Check(c *cobra.Command) (err error) {
	if f.url == "" && (f.models != nil || f.keyFile != "") {
		return shell.Usagef(c, "--ai-model and --ai-key-file need --ai-server")
	} else if f.url == "" {
		return nil
	}
	s := &program.AIServer{Models: map[string]program.AIModel{},
		URL: strings.TrimSuffix(strings.TrimRight(strings.TrimSpace(f.url), "/"),
			"/chat/completions")}
	switch u, err := url.Parse(s.URL); {
	case err == nil && (u.User != nil || u.RawQuery != ""): // it may have a key, so it is not shown
		return shell.Usagef(c, "--ai-server has a user or a query; put the key in --ai-key-file")
	case err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https" ||
		u.Fragment != "":
		return shell.Usagef(c, "--ai-server: want a URL such as http://localhost:11434/v1")
	}
	isSeparator := func(r rune) bool { return r == ',' || unicode.IsSpace(r) }
	for entry := range strings.FieldsFuncSeq(strings.Join(f.models, ","), isSeparator) {
		name, target, hasTarget := strings.Cut(entry, "=")
		model, keeps := strings.CutPrefix(target, keepsFormatPrefix)
		if _, twice := s.Models[name]; twice || name == "" || hasTarget && model == "" {
			return shell.Usagef(c, "--ai-model %s: want NAME=MODEL without spaces, and each "+
				"NAME once", cli.Shown(entry))
		}
		s.Models[name] = program.AIModel{Name: cmp.Or(model, name), KeepsFormat: keeps}
	}
	if len(s.Models) == 0 {
		return shell.Usagef(c, "--ai-server needs --ai-model, such as "+
			"@cf/meta/llama-3.1-8b-instruct=llama3.1")
	}
	if f.keyFile != "" {
		if s.Key, err = secure.ReadToken(f.keyFile); err != nil {
			return shell.Usagef(c, "--ai-key-file: %v", err)
		} else if strings.ContainsFunc(s.Key, unicode.IsControl) {
			return shell.Usagef(c, "--ai-key-file has several lines; write just the key")
		}
	}
	f.Server = s
	return nil
}

// Args returns the flags for a node of up or dev.
func (f *AIFlags) Args() []string {
	if f.Server == nil {
		return nil
	}
	args := []string{"--ai-server", f.url, "--ai-model", strings.Join(f.models, ",")}
	if path, err := filepath.Abs(f.keyFile); f.keyFile != "" && err == nil {
		args = append(args, "--ai-key-file", path)
	}
	return args
}
