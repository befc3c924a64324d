package intl

import (
	"bytes"
	_ "embed"
	"fmt"
	"strings"
	"sync"

	"github.com/klauspost/compress/zstd"

	"github.com/ringfence/ringfence/actor/workers/js/engine"
)

// recording has the patterns and names of workerd's locales, which come from Unicode's CLDR under
// the LICENSE in this directory. Each line has the keys LOCALE/SECTION that share a value, a tab,
// and that value in JSON.
// To write it anew, run `go test -intl.workerd PATH`.
//
//go:embed locales.zst
var recording []byte

var sections = sync.OnceValues(func() (map[string]string, error) {
	text, err := decompress(recording)
	if err != nil {
		return nil, fmt.Errorf("cannot read the locales: %w", err)
	}

	all := map[string]string{}
	for line := range strings.Lines(text) {
		keys, value, _ := strings.Cut(line, "\t")
		for key := range strings.FieldsSeq(keys) {
			all[key] = value
		}
	}
	return all, nil
})

// UnpackLocales does the work of the first readLocale, which still reports any error.
func UnpackLocales() { _, _ = sections() }

func decompress(b []byte) (string, error) {
	r, err := zstd.NewReader(bytes.NewReader(b), zstd.WithDecoderConcurrency(1))
	if err != nil {
		return "", err
	}
	defer r.Close()

	var text strings.Builder
	_, err = r.WriteTo(&text)
	return text.String(), err
}

// readLocale returns a section of a locale's data in JSON, or "" if there is none.
func readLocale(a engine.Args) (any, error) {
	all, err := sections()
	return all[a.Text(0)+"/"+a.Text(1)], err
}
