package exportfile

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/store/backup/sweeptest"
)

// failingFile has a failure point at each byte that is read, and at each write.
type failingFile struct {
	bytes.Buffer
	fault *sweeptest.Fault
}

func (f *failingFile) Read(b []byte) (int, error) {
	if err := f.fault.Check("read", "export"); err != nil {
		return 0, err
	}
	return f.Buffer.Read(b[:min(len(b), 1)])
}

func (f *failingFile) Write(b []byte) (int, error) {
	err := f.fault.Check("write", "export")
	if err != nil {
		b = b[:len(b)/2]
	}
	n, _ := f.Buffer.Write(b) // it never fails
	return n, err
}

// A plain export has no last line, so a failed read must not pass for its end.
func TestFailedReadIsNotTheEnd(t *testing.T) {
	var zipped strings.Builder
	z := gzip.NewWriter(&zipped)
	if _, err := io.WriteString(z, plain); cmp.Or(err, z.Close()) != nil {
		t.Fatal(err)
	}

	for _, text := range []string{plain, seal(t, plain), zipped.String()} {
		sweep := sweeptest.Sweep{Sample: slowtest.Sample, Quick: 1000, Least: 100}
		sweep.Run(t, func(f *sweeptest.Fault) {
			var got string
			err := f.During(func() error {
				in := &failingFile{*bytes.NewBufferString(text), f}
				for l, err := range NewReader(in).Lines() {
					if err != nil {
						return err
					}
					got += fmt.Sprintf("%s\n", l.JSON)
				}
				return nil
			})

			if !strings.HasPrefix(plain, got) || err == nil && got != plain ||
				err != nil && !errors.Is(err, syscall.EIO) {
				t.Errorf("got %q, %v", got, err)
			}
		})
	}
}

func TestFailedWriteSealsNoExport(t *testing.T) {
	text := fmt.Sprintf(`{"object":"Map/a","storage":[{"key":"a","value":%q}]}`,
		strings.Repeat("x", 30<<10))
	line, err := ops.ParseLine(1, []byte(text))
	if err != nil {
		t.Fatal(err)
	}

	sweep := sweeptest.Sweep{Sample: slowtest.Sample, Quick: 10, Least: 4}
	sweep.Run(t, func(f *sweeptest.Fault) {
		out := &failingFile{fault: f}
		failed := f.During(func() error {
			w := NewWriter(out, "1.2.3", time.Time{})
			for range 10 {
				_ = w.Write(line) // End must report it too
			}
			return w.End(Gaps{})
		})

		if _, s, err := read(out.String()); (err == nil && s.Objects == 10) != (failed == nil) {
			t.Errorf("the file has %+v, %v", s, err)
		}
	})
}
