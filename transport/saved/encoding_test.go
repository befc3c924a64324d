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

func TestOnlyAMarkNamesAnEncoding(t *testing.T) {
	for _, c := range []struct {
		saved, want string
		err         error
	}{
		{"", "", nil},
		{"a", "a", nil},
		{"\ufeffa\ufffd", "a\ufffd", nil},
		{"'a\x00\xe9'", "'a\x00\xe9'", nil},
		{"\xff\xfea\x00\x3d\xd8\x00\xde", "a😀", nil},
		{"\xfe\xff\x00a\x00\xe9", "aé", nil},
		{"\xff\xfea\x00\x3d\xd8b\x00", "a", ErrDamaged},
		{"\xfe\xff\xd8\x3d\xde\x00\xff\xfd\xde\x00", "😀\ufffd", ErrDamaged},
		{"\xff\xfe" + strings.Repeat("a\x00\xfd\xff", 5000), strings.Repeat("a\ufffd", 5000), nil},
		{"\xff\xfea\x00b", "a", ErrDamaged},
		{"a\x00b\x00", "", ErrWide},
		{"\x00a\x00b", "", ErrWide},
		{"\xff\xfe\x00\x00a\x00\x00\x00", "", ErrWide},
		{"\x00\x00\xfe\xff\x00\x00\x00a", "", ErrWide},
	} {
		whole, byBytes := strings.NewReader(c.saved), iotest.OneByteReader(strings.NewReader(c.saved))
		for _, r := range []io.Reader{whole, byBytes} {
			if got, err := io.ReadAll(NewReader(r)); string(got) != c.want || err != c.err {
				t.Errorf("%q gives %q, %v; want %q, %v", c.saved, got, err, c.want, c.err)
			}
		}
	}
}
