package movedir

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"hash"
	"io"
	"io/fs"
	"os"
	"path/filepath"
)

const (
	bodiesDir = "move-bodies"
	draftsDir = "drafts"
	maxInline = 32 << 10
)

// ErrDamaged says that a body is not what was saved.
var ErrDamaged = errors.New("its download is damaged; run `move download` again")

// Body is a value, the content of a file, or a page. A record holds it.
type Body struct {
	Size   int64  `json:"size"`
	Digest string `json:"digest"` // SHA-256; empty if there is no body
	Inline []byte `json:"inline,omitempty"`
	File   string `json:"file,omitempty"` // a hash; set for a body that is not inline
}

func (d *Dir) pathOf(b Body) string {
	name := filepath.Base(b.File)
	return filepath.Join(d.Path, bodiesDir, name[:min(len(name), 2)], name)
}

// removeDrafts removes what a command that was killed has left.
func (d *Dir) removeDrafts() { _ = os.RemoveAll(filepath.Join(d.Path, bodiesDir, draftsDir)) }

// CreateDraft returns a temporary file. The caller should remove it; otherwise the next command
// does.
func (d *Dir) CreateDraft() (*os.File, error) {
	dir, err := filepath.Abs(filepath.Join(d.Path, bodiesDir, draftsDir))
	if err = cmp.Or(err, os.MkdirAll(dir, 0o700)); err != nil {
		return nil, wrapLocal(err)
	}
	f, err := os.CreateTemp(dir, "")
	return f, wrapLocal(err)
}

// Save stores a body for the record with a key. It replaces the file of that record's last body.
func (t Table[T]) Save(key string, r io.Reader) (Body, error) {
	sum := sha256.New()
	r = io.TeeReader(r, sum)
	start, err := io.ReadAll(io.LimitReader(r, maxInline+1))
	if err != nil {
		return Body{}, err
	}
	if len(start) <= maxInline {
		return Body{Size: int64(len(start)), Digest: hexSum(sum), Inline: start}, nil
	}

	draft, err := t.dir.CreateDraft()
	if err != nil {
		return Body{}, err
	}
	defer os.Remove(draft.Name())
	size, err := io.Copy(localWriter{draft}, io.MultiReader(bytes.NewReader(start), r))
	if err = cmp.Or(err, wrapLocal(draft.Close())); err != nil {
		return Body{}, err
	}

	name := sha256.Sum256([]byte(t.name + "\x00" + key))
	b := Body{Size: size, Digest: hexSum(sum), File: hex.EncodeToString(name[:16])}
	path := t.dir.pathOf(b)
	return b, wrapLocal(cmp.Or(os.MkdirAll(filepath.Dir(path), 0o700), os.Rename(draft.Name(), path)))
}

type localWriter struct{ file *os.File }

func (w localWriter) Write(p []byte) (int, error) {
	n, err := w.file.Write(p)
	return n, wrapLocal(err)
}

func hexSum(h hash.Hash) string { return hex.EncodeToString(h.Sum(nil)) }

// Has reports whether a body is there. It does not read a file, so Open may yet find damage.
func (d *Dir) Has(b Body) bool {
	if b.File == "" {
		sum := sha256.Sum256(b.Inline)
		return hex.EncodeToString(sum[:]) == b.Digest
	}
	info, err := os.Stat(d.pathOf(b))
	return err == nil && info.Size() == b.Size
}

// Remove frees a body that no record has any longer.
func (d *Dir) Remove(b Body) {
	if b.File != "" {
		_ = os.Remove(d.pathOf(b)) // it only takes space
	}
}

// Open returns a reader of a body, which fails with ErrDamaged instead of ending if the body has
// changed. It then removes the body, so that the next download fetches it again.
func (d *Dir) Open(b Body) (io.ReadCloser, error) {
	source := io.NopCloser(bytes.NewReader(b.Inline))
	if b.File != "" {
		f, err := os.Open(d.pathOf(b))
		if errors.Is(err, fs.ErrNotExist) {
			return nil, ErrDamaged
		} else if err != nil {
			return nil, wrapLocal(err)
		}
		source = f
	}
	return &checkedBody{source, sha256.New(), d, b}, nil
}

// Read returns a whole body.
func (d *Dir) Read(b Body) ([]byte, error) {
	r, err := d.Open(b)
	if err != nil {
		return nil, err
	}
	defer r.Close()

	all := bytes.NewBuffer(make([]byte, 0, b.Size+bytes.MinRead))
	_, err = all.ReadFrom(r)
	return all.Bytes(), err
}

// Verify returns the error that reading a body would.
func (d *Dir) Verify(b Body) error {
	r, err := d.Open(b)
	if err != nil {
		return err
	}
	defer r.Close()
	_, err = io.Copy(io.Discard, r)
	return err
}

type checkedBody struct {
	io.ReadCloser
	sum  hash.Hash
	dir  *Dir
	body Body
}

func (c *checkedBody) Read(p []byte) (int, error) {
	n, err := c.ReadCloser.Read(p)
	c.sum.Write(p[:n])
	if errors.Is(err, io.EOF) && hexSum(c.sum) != c.body.Digest {
		c.Close()
		c.dir.Remove(c.body)
		return n, ErrDamaged
	}
	return n, err
}
