package shell

import (
	"context"
	"fmt"
	"io"
	"os"

	"github.com/spf13/cobra"
	"golang.org/x/term"
)

// ReadHidden reads at most limit bytes of standard input. A terminal shows the prompt, and not what
// is typed.
func ReadHidden(a *App, c *cobra.Command, prompt string, limit int64) ([]byte, error) {
	read := func() ([]byte, error) { return io.ReadAll(io.LimitReader(c.InOrStdin(), limit)) }
	if in, ok := c.InOrStdin().(*os.File); ok && IsTerminal(in) {
		state, err := term.GetState(int(in.Fd()))
		if err != nil {
			return nil, err
		}
		defer term.Restore(int(in.Fd()), state) // also after Ctrl-C
		fmt.Fprint(a.Err, prompt)
		defer fmt.Fprintln(a.Err)
		read = func() ([]byte, error) { return term.ReadPassword(int(in.Fd())) }
	}
	return AwaitInput(c.Context(), read)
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
