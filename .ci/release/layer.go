package main

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"encoding/pem"
	"io"
	"os"
	"path/filepath"
	"time"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/google/go-containerregistry/pkg/v1/types"
	"golang.org/x/crypto/x509roots/fallback/bundle"
)

// The user is that of the Dockerfile's base image, so a volume works with either image.
const (
	nonroot = 65532
	passwd  = "root:x:0:0::/:/sbin/nologin\nnonroot:x:65532:65532::/home/nonroot:/sbin/nologin\n"
	group   = "root:x:0:\nnonroot:x:65532:\n"
)

// buildLayer returns the image's whole file system. The binary is static and embeds the time zones.
func (r release) buildLayer(binary artifact) (v1.Layer, error) {
	data, err := encodeTar([]tarFile{
		{name: "./", mode: 0o755},
		{name: "etc/", mode: 0o755},
		{name: "etc/group", mode: 0o644, data: []byte(group)},
		{name: "etc/passwd", mode: 0o644, data: []byte(passwd)},
		{name: "etc/ringfence/", mode: 0o755},
		{name: "etc/ssl/", mode: 0o755},
		{name: "etc/ssl/certs/", mode: 0o755},
		{name: "etc/ssl/certs/ca-certificates.crt", mode: 0o644, data: encodeRoots()},
		{name: "home/", mode: 0o755},
		{name: "home/nonroot/", mode: 0o755, owner: nonroot},
		{name: "licenses/", mode: 0o755},
		{name: "licenses/LICENSE", mode: 0o644, from: root + "/LICENSE"},
		{name: "licenses/THIRD_PARTY_NOTICES", mode: 0o644, from: r.notices},
		{name: "ringfence", mode: 0o755, from: filepath.Join(root, binary.Path)},
		{name: "tmp/", mode: 0o1777},
		{name: "var/", mode: 0o755},
		{name: "var/lib/", mode: 0o755},
		// A new volume takes its owner from this directory.
		{name: "var/lib/ringfence/", mode: 0o755, owner: nonroot},
	}, r.date)
	if err != nil {
		return nil, err
	}
	return tarball.LayerFromOpener(
		func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(data)), nil },
		tarball.WithMediaType(types.OCILayer),
		tarball.WithCompressionLevel(gzip.DefaultCompression), tarball.WithCompressedCaching)
}

// encodeRoots returns Mozilla's root certificates, for S3 and for fetch. The build machine's own
// bundle may hold private CAs. A root that Mozilla distrusts after some date is left out, because
// PEM cannot express the date, and the image would trust it fully.
func encodeRoots() []byte {
	var roots []byte
	for ca := range bundle.Roots() {
		if ca.Constraint == nil {
			block := &pem.Block{Type: "CERTIFICATE", Bytes: ca.Certificate}
			roots = append(roots, pem.EncodeToMemory(block)...)
		}
	}
	return roots
}

// A tarFile is a file, or a directory if its name ends with a slash.
type tarFile struct {
	name  string
	mode  int64
	owner int
	data  []byte
	from  string // a file to read in place of data
}

func encodeTar(files []tarFile, date time.Time) (_ []byte, err error) {
	var b bytes.Buffer
	w := tar.NewWriter(&b)
	for _, f := range files {
		if f.from != "" {
			if f.data, err = os.ReadFile(f.from); err != nil {
				return nil, err
			}
		}
		if err := w.WriteHeader(&tar.Header{Name: f.name, Mode: f.mode, Uid: f.owner, Gid: f.owner,
			Size: int64(len(f.data)), ModTime: date}); err != nil {
			return nil, err
		}
		if _, err := w.Write(f.data); err != nil {
			return nil, err
		}
	}
	err = w.Close()
	return b.Bytes(), err
}
