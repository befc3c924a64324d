package js

import (
	"compress/gzip"
	"io"

	"github.com/andybalholm/brotli"

	"github.com/ringfence/ringfence/actor/workers/js/internal/budget"
)

// decodes reports whether JavaScript reads a body with this Content-Encoding decoded.
func (v *version) decodes(coding string) bool {
	return coding == "gzip" || coding == "br" && v.Compat.Has("brotli_content_encoding")
}

// openZipped is open for a source in a coding that JavaScript reads decoded.
func (l *inlet) openZipped(source io.Reader, length int64, coding string) {
	l.zipped = l.in.newInlet(l.in.newNumber())
	l.zipped.coding = coding
	l.zipped.open(source, length)
	l.zipped.unread.Stop()
	l.zipped.onClose(l.close)
	l.onClose(l.zipped.close)
	l.open(networkReader{&unzipper{of: l}}, -1)
}

// takeZipped returns a body's form in a coding, once. It returns nil if there is none.
func (l *inlet) takeZipped(coding string) *inlet {
	if l.zipped == nil || l.zipped.coding != coding || l.zipped.used.Swap(true) {
		return nil
	}
	return l.zipped
}

// unzipper begins only at its first read. So a response need not wait for the header of gzip, and
// can be passed on without being decoded.
type unzipper struct {
	of *inlet
	z  io.Reader
}

func (u *unzipper) Read(p []byte) (_ int, err error) {
	if u.z == nil {
		if u.z, err = u.begin(); err != nil {
			u.z = nil
			return 0, err
		}
	}
	return u.z.Read(p)
}

func (u *unzipper) begin() (io.Reader, error) {
	from := u.of.takeZipped(u.of.zipped.coding)
	if from == nil {
		return nil, errBodyGone
	}
	if from.coding == "gzip" {
		return gzip.NewReader(from.reader())
	}

	b := &brotliReader{z: brotli.NewReader(from.reader()),
		window: from.in.iso.rt.budget.Account(budget.Bodies)}
	from.onClose(b.window.Close)
	return b, nil
}

// brotliWindow is the most output that Brotli's decoder keeps.
const brotliWindow = 16 << 20

// brotliReader charges the decoder's window as it fills.
type brotliReader struct {
	z       io.Reader
	window  budget.Account
	charged int
}

func (b *brotliReader) Read(p []byte) (int, error) {
	n, err := b.z.Read(p)
	more := min(n, brotliWindow-b.charged)
	b.charged += more
	b.window.Add(more)
	return n, err
}
