package shell

import (
	"context"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestAHiddenPromptReturnsAllOfItsInputOrRefusesIt(t *testing.T) {
	long := strings.Repeat("x", 5000)
	for _, c := range []struct {
		pieces []string
		want   string
		err    error
	}{
		{pieces: []string{"a", " b\tc", "\r"}, want: "a b\tc"},
		{pieces: []string{"abc\r\n", " \r"}, want: "abc"},
		{pieces: []string{long + "\r"}, want: long},
		{pieces: []string{"\x7fno\x15pä\x7fax\b\r"}, want: "pa"},
		{pieces: []string{"\r"}},
		{pieces: []string{"-----BEGIN\rline\r-----END\r"}, err: errSeveralLines},
		{pieces: []string{"a\n", "b\n", "c\n", long}, err: errSeveralLines},
		{pieces: []string{"\rabc\r"}, err: errSeveralLines},
		{pieces: []string{"ac\x1b[Db\r"}, err: errControlKey},
		{pieces: []string{"abc\x03"}, err: context.Canceled},
	} {
		synctest.Test(t, func(t *testing.T) {
			in, keyboard := io.Pipe()
			defer keyboard.Close()
			unread := make(chan error, 1)
			go func() {
				var err error
				for _, piece := range c.pieces {
					time.Sleep(pasteGap / 2)
					_, err = io.WriteString(keyboard, piece)
				}
				unread <- err
			}()

			got, err := readTypedLine(t.Context(), in)
			in.Close()
			if string(got) != c.want || err != c.err {
				t.Errorf("%.20q: got %.20q, %v", c.pieces, got, err)
			}
			if <-unread != nil {
				t.Errorf("%.20q: the rest is left to the shell", c.pieces)
			}
		})
	}
}
