package cmd

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"unicode"

	"github.com/ringfence/ringfence/cmd/internal/saved"
	"github.com/ringfence/ringfence/transport"
)

// readArgument returns the JSON of a call's argument: as it was typed, from a file for @FILE, or
// from standard input for "-".
func readArgument(arg string, stdin io.Reader) ([]byte, error) {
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
			return nil, fmt.Errorf("%s is too large: an argument has %d MiB at most", from,
				transport.MaxCallBody>>20)
		}
	}
	text, err := saved.ToUTF8(text)
	if err == nil {
		text, err = checkJSON(text, r == nil)
	}
	if err != nil {
		return nil, fmt.Errorf("%s %w", from, err)
	}
	return text, nil
}

// checkJSON returns text without the spaces around it if it is one JSON value. Otherwise the error
// says where it is wrong, and what would be right. typed says that the text comes from the command
// line.
func checkJSON(text []byte, typed bool) ([]byte, error) {
	text = bytes.TrimSpace(text)
	if len(text) == 0 {
		return nil, errors.New("is empty: leave it out for a method without one")
	}
	if n, ok := bytes.CutPrefix(text, []byte("+")); ok && json.Valid(n) &&
		unicode.IsDigit(rune(n[0])) {
		return n, nil
	}
	return text, saved.CheckJSON(text, typed)
}
