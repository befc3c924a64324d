package shell

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"time"
	"unicode/utf8"

	"github.com/spf13/cobra"
	"golang.org/x/term"
)

// pasteGap is the silence after Enter that ends the input. The lines of a paste come sooner.
const pasteGap = 300 * time.Millisecond

const (
	keyInterrupt = 'C' - '@'
	keyEnd       = 'D' - '@'
	keyEraseLine = 'U' - '@'
	keyDelete    = 0x7f
)

var (
	errSeveralLines = errors.New("the prompt takes only one line; " +
		"save the text in a file, and pipe it in")
	errControlKey = errors.New("the input has a control character, as from an arrow key; " +
		"enter it again, or pipe in a file")
)

// ReadHidden reads at most limit bytes of standard input. A terminal shows the prompt, and not what
// is typed. It must give a single line, and cannot be read afterwards.
func ReadHidden(a *App, c *cobra.Command, prompt string, limit int64) ([]byte, error) {
	in, ok := c.InOrStdin().(*os.File)
	if !ok || !IsTerminal(in) {
		return AwaitInput(c.Context(), func() ([]byte, error) {
			return io.ReadAll(io.LimitReader(c.InOrStdin(), limit))
		})
	}

	// The terminal's own line editor, which term.ReadPassword uses, silently cuts a long line.
	state, err := term.MakeRaw(int(in.Fd()))
	if err != nil {
		return nil, err
	}
	fmt.Fprint(a.Err, prompt)
	defer fmt.Fprintln(a.Err)
	defer term.Restore(int(in.Fd()), state)

	line, err := readTypedLine(c.Context(), in)
	return line[:min(int64(len(line)), limit)], err
}

// readTypedLine reads a line from a raw terminal. It also consumes the rest of a paste, which the
// shell would otherwise run and keep in its history.
func readTypedLine(ctx context.Context, in io.Reader) (line []byte, refusal error) {
	keys := bufio.NewReader(in)
	isEntered := false
	for {
		key, err := readKey(ctx, keys, isEntered)
		switch {
		case ctx.Err() != nil || key == keyInterrupt:
			return nil, context.Canceled
		case err != nil && !isEntered:
			return nil, err
		case err != nil && refusal != nil:
			return nil, refusal
		case err != nil && bytes.ContainsFunc(line, isControlKey):
			return nil, errControlKey
		case err != nil:
			return line, nil
		case key == '\r' || key == '\n' || key == keyEnd:
			isEntered = true
		case isEntered:
			if key != ' ' && key != '\t' {
				refusal = errSeveralLines
			}
		case key == '\b' || key == keyDelete:
			_, size := utf8.DecodeLastRune(line)
			line = line[:len(line)-size]
		case key == keyEraseLine:
			line = nil
		default:
			line = append(line, key)
		}
	}
}

func isControlKey(r rune) bool { return r < ' ' && r != '\t' }

// readKey returns the next byte. After Enter, it waits only for pasteGap.
func readKey(ctx context.Context, keys *bufio.Reader, isEntered bool) (byte, error) {
	if keys.Buffered() == 0 {
		if isEntered {
			var cancel context.CancelFunc
			ctx, cancel = context.WithTimeout(ctx, pasteGap)
			defer cancel()
		}
		if _, err := AwaitInput(ctx, func() ([]byte, error) { return keys.Peek(1) }); err != nil {
			return 0, err
		}
	}
	return keys.ReadByte()
}

// AwaitInput returns the result of read, unless ctx ends first. A read does not end with it.
func AwaitInput(ctx context.Context, read func() ([]byte, error)) ([]byte, error) {
	var b []byte
	ended := make(chan error, 1)
	go func() {
		var err error
		b, err = read()
		ended <- err
	}()
	select {
	case <-ctx.Done():
		return nil, ctx.Err()
	case err := <-ended:
		return b, err
	}
}
