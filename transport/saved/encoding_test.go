package saved

import (
	"errors"
	"io"
	"strings"
	"syscall"
	"testing"
	"testing/iotest"
)

// failsOnce fails one read, and then ends, so that io.MultiReader continues with the next reader.
type failsOnce struct{ hasFailed bool }

func (f *failsOnce) Read([]byte) (int, error) {
	if f.hasFailed {
		return 0, io.EOF
	}
	f.hasFailed = true
	return 0, syscall.EIO
}

func TestReaderReportsEachFailedRead(t *testing.T) {
	for _, text := range []string{"a", "a,b,c", "\xef\xbb\xbfa", "\xff\xfea\x00b\x00"} {
		for at := range len(text) + 1 {
			r := io.MultiReader(strings.NewReader(text[:at]), &failsOnce{},
				strings.NewReader(text[at:]))
			if got, err := io.ReadAll(NewReader(r)); !errors.Is(err, syscall.EIO) {
				t.Errorf("%q with a failure at %d gives %q, %v", text, at, got, err)
			}
		}

		got, err := io.ReadAll(NewReader(iotest.DataErrReader(strings.NewReader(text))))
		if err != nil || !strings.HasPrefix(string(got), "a") {
			t.Errorf("%q gives %q, %v", text, got, err)
		}
	}
}
