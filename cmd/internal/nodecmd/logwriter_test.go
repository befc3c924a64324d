//go:build slow

package nodecmd

import (
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/synctest"
)

// TestLogWithoutReader checks that the writer does not block, and that the log says how many lines
// were lost.
func TestLogWithoutReader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, w := io.Pipe()
		l := newLogWriter(w)
		defer close(l.lines)
		const sent = logQueue + 100
		for i := range sent { // nobody reads, and Fprintln must still return
			fmt.Fprintf(l, "line %d\n", i)
		}
		lost := int(l.lost.Load())
		if lost < 90 || lost > 100 {
			t.Errorf("%d of %d lines were lost; the queue has room for %d", lost, sent, logQueue)
		}
		read := make(chan string)
		go func() {
			var b strings.Builder
			_, _ = io.CopyN(&b, r, int64(len("line 0\n")))
			read <- b.String()
			_, _ = io.Copy(&b, r)
			read <- b.String()
		}()
		if got := <-read; got != "line 0\n" {
			t.Errorf("the first line is %q", got)
		}
		synctest.Wait()
		fmt.Fprintln(l, "the last word") // the reader is back, and has this line when Write returns
		w.Close()
		all := <-read
		if want := fmt.Sprintf("%d log lines were lost",
			lost); !strings.Contains(all, want) || !strings.HasSuffix(all, "the last word\n") {
			t.Errorf("want %q and the last word in %.200q … %q", want, all,
				all[max(0, len(all)-100):])
		}
	})
}
