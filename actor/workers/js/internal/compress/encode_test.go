package compress

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/klauspost/compress/flate"
)

// Encoders of all levels take turns, and some end while another is under way.
func TestAReusedWriterWritesWhatANewOneDoes(t *testing.T) {
	start := func(level int, dictionary []byte) *encoder {
		return &encoder{options: options{format: "deflate-raw", level: level, window: deflateWindow,
			dictionary: dictionary}}
	}
	for round := range 3 {
		for _, level := range []int{0, 1, 5, 7, 9} {
			var text, dictionary []byte
			for i := range 500 {
				text = fmt.Appendf(text, "order %d of round %d, ", i*i%97, round)
			}
			if round == 1 {
				dictionary = text[:100]
			}

			var want bytes.Buffer
			w, _ := flate.NewWriterDict(&want, level, dictionary)
			_, _ = w.Write(text)
			_ = w.Flush()
			_, _ = w.Write(text)
			_ = w.Close()

			const syncFlush = 2
			e := start(level, dictionary)
			got := e.run(text, syncFlush).output
			start(level, nil).run([]byte("another's secret"), finish)
			if got = append(got, e.run(text, finish).output...); !bytes.Equal(got, want.Bytes()) {
				t.Errorf("level %d in round %d: the output differs", level, round)
			}
		}
	}
}
