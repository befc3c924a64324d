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
	text, err := saved.ReadJSON(withoutPlus(text), r == nil)
	if errors.Is(err, saved.ErrEmpty) {
		return nil, fmt.Errorf("%s %w: leave it out if the method takes no argument", from, err)
	}
	if err != nil {
		return nil, fmt.Errorf("%s %w", from, err)
	}
	return text, nil
}

// withoutPlus turns +5 into 5, and leaves other texts as they are.
func withoutPlus(text []byte) []byte {
	plain, _ := saved.ToUTF8(text) // ReadJSON reports the error
	if n, ok := bytes.CutPrefix(bytes.TrimSpace(plain), []byte("+")); ok && json.Valid(n) &&
		unicode.IsDigit(rune(n[0])) {
		return n
	}
	return text
}
