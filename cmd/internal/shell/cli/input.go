package cli

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"unicode"

	"github.com/ringfence/ringfence/transport"
	"github.com/ringfence/ringfence/transport/saved"
)

// ReadArgument returns the JSON of a call's argument: as it was typed, from a file for @FILE, or
// from standard input for "-".
func ReadArgument(arg string, stdin io.Reader) ([]byte, error) {
	from, r := "the argument", io.Reader(nil)
	switch file, isFile := strings.CutPrefix(arg, "@"); {
	case arg == "-":
		from, r = "standard input", stdin
	case isFile && file == "":
		return nil, errors.New("@ needs the name of a file, such as @settings.json")
	case isFile:
		f, err := os.Open(file)
		if err != nil {
			return nil, err
		}
		defer f.Close()
		from, r = file, f
	}
	text := []byte(arg)
	if r != nil {
		var err error
		if text, err = io.ReadAll(io.LimitReader(r, transport.MaxCallBody+1)); err != nil {
			return nil, fmt.Errorf("%s: %w", from, err)
		}
		if len(text) > transport.MaxCallBody {
			return nil, fmt.Errorf("%s is too large: the limit for an argument is %d MiB", from,
				transport.MaxCallBody>>20)
		}
	}

	text, err := saved.ToUTF8(text)
	if err != nil {
		return nil, fmt.Errorf("%s %w", from, err)
	}
	switch value, err := saved.ReadJSON(withoutPlus(text)); {
	case err == nil:
		return value, nil
	case errors.Is(err, saved.ErrEmpty):
		return nil, fmt.Errorf("%s %w: leave it out if the method takes no argument", from, err)
	case r == nil:
		return nil, fmt.Errorf("%s %w%s", from, err, quotingHint(strings.TrimSpace(string(text))))
	default:
		return nil, fmt.Errorf("%s %w", from, err)
	}
}

// quotingHint returns advice if a shell may have removed the double quotes from a typed argument.
func quotingHint(arg string) string {
	switch {
	case strings.Contains(arg, `"`) || !strings.ContainsFunc(arg, unicode.IsLetter):
		return ""
	case arg[0] == '{' || arg[0] == '[':
		return "; names and strings need double quotes. Some shells remove them: " +
			"write the JSON to a file, and pass @FILE"
	}
	quoted, _ := json.Marshal(arg) // a string always has a JSON form
	return "; a string needs double quotes inside the shell's quotes: '" +
		strings.ReplaceAll(string(quoted), "'", `'\''`) + "'"
}

// withoutPlus turns +5 into 5, and leaves other texts as they are.
func withoutPlus(text []byte) []byte {
	if n, ok := bytes.CutPrefix(bytes.TrimSpace(text), []byte("+")); ok && json.Valid(n) &&
		unicode.IsDigit(rune(n[0])) {
		return n
	}
	return text
}
