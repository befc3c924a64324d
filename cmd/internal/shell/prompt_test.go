//go:build slow

package shell

import (
	"context"
	"io"
	"testing"
	"testing/synctest"

	"github.com/spf13/cobra"
)

func TestAnInterruptEndsTheWaitForAnAnswer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, interrupt := context.WithCancel(t.Context())
		in, keyboard := io.Pipe()
		defer keyboard.Close()
		c := new(cobra.Command)
		c.SetContext(ctx)
		c.SetIn(in)
		c.SetErr(io.Discard)
		go io.WriteString(keyboard, " jobs \r\n")
		if got := ReadAnswer(c); got != "jobs" {
			t.Errorf("the answer is %q", got)
		}
		interrupt()
		if got := ReadAnswer(c); got != "" {
			t.Errorf("after an interrupt, the answer is %q", got)
		}
	})
}
