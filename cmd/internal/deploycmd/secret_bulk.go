package deploycmd

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/spf13/cobra"
	"github.com/tailscale/hujson"
	"golang.org/x/term"

	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/cmd/internal/workers/dotenv"
	"github.com/ringfence/ringfence/node/deploy"
	"github.com/ringfence/ringfence/node/deploy/plan"
	"github.com/ringfence/ringfence/transport/saved"
)

func secretBulkCommand(a *shell.App) *cobra.Command {
	var f workerFlags
	c := &cobra.Command{
		Use:   "bulk [FILE]",
		Short: "Set several secrets from a JSON or .env file, in one deployment",
		Long: `Set several secrets in one deployment. FILE (default: standard input) has a JSON
object of strings, or NAME=value lines. In JSON, null deletes a secret. Secrets
that the file does not name are kept.`,
		Example: fmt.Sprintf("  %s secret bulk secrets.json", a.Name),
		Args:    shell.Between(0, 1),
	}
	f.addName(c)
	f.AddDeployPlace(c)
	f.addMessage(c)
	f.addPreview(c)
	c.RunE = func(c *cobra.Command, args []string) error {
		if err := f.needName(c); err != nil {
			return err
		}
		secrets, err := readSecrets(a, c, args)
		if err != nil {
			return fmt.Errorf("cannot read the secrets: %w", err)
		}
		ctx, cl, done, err := f.dialFor(c)
		if err != nil {
			return err
		}
		defer done()
		result, err := deploy.ChangeSecrets(ctx, cl, f.name, secrets, f.deployment())
		if err != nil {
			return showStack(a, err)
		}
		result.Classes = map[string]string{}
		return writeDeployed(a, "Changed "+shell.Plural(len(secrets), "secret")+" of "+f.name,
			result, &f)
	}
	return c
}

// maxSecretsFile leaves room for comments, escapes and wide encodings.
const maxSecretsFile = 8 * plan.MaxVariables

func readSecrets(a *shell.App, c *cobra.Command, args []string) (map[string]*string, error) {
	in := c.InOrStdin()
	if len(args) == 1 && args[0] != "-" {
		file, err := os.Open(args[0])
		if err != nil {
			return nil, err
		}
		defer file.Close()
		in = file
	} else if file, ok := in.(*os.File); ok && term.IsTerminal(int(file.Fd())) {
		return nil, errors.New("standard input is a terminal; name a file, or pipe one in")
	}
	b, err := shell.AwaitInput(c.Context(), func() ([]byte, error) {
		return io.ReadAll(io.LimitReader(in, maxSecretsFile+1))
	})
	if err != nil {
		return nil, err
	}
	if len(b) > maxSecretsFile {
		return nil, fmt.Errorf("they have more than %d KiB", plan.MaxVariables>>10)
	}
	if b, err = saved.ToUTF8(b); err != nil {
		return nil, errors.New("the input is not in UTF-8; save it as UTF-8")
	}
	secrets, skipped, err := parseSecrets(b)
	if len(secrets) == 0 && len(skipped) > 0 {
		return nil, fmt.Errorf("line %d is neither NAME=value nor the start of a JSON object; "+
			"correct or remove it", skipped[0])
	}
	if err == nil && len(secrets) == 0 {
		return nil, errors.New(`the input has none; write {"NAME": "value"}, or NAME=value lines`)
	}
	for _, line := range skipped {
		printWarnings(a, []string{fmt.Sprintf("line %d is ignored: it is not NAME=value", line)})
	}
	return secrets, err
}

// parseSecrets also returns the numbers of the lines that it skips. No error shows a value.
func parseSecrets(text []byte) (secrets map[string]*string, skipped []int, err error) {
	if plain, err := hujson.Standardize(append(bytes.Clone(text), '\n')); err == nil {
		text = plain // without comments and trailing commas
	}
	if !bytes.HasPrefix(bytes.TrimSpace(text), []byte("{")) {
		all, skipped := dotenv.Parse(string(text))
		secrets = map[string]*string{}
		for _, v := range all {
			secrets[v.Name] = &v.Value
		}
		return secrets, skipped, nil
	}
	findLine := func(offset int64) int {
		return bytes.Count(text[:max(offset-1, 0)], []byte("\n")) + 1
	}
	err = json.Unmarshal(text, &secrets)
	if e, ok := errors.AsType[*json.SyntaxError](err); ok {
		err = fmt.Errorf("line %d is not valid JSON; check its quotes, commas and spaces",
			findLine(e.Offset))
	} else if e, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
		err = fmt.Errorf("a value on line %d is not a string or null; put it in quotes",
			findLine(e.Offset))
	}
	return secrets, nil, err
}
