package compress

import (
	"bytes"
	"encoding/binary"
	"hash"
	"hash/adler32"
	"hash/crc32"
	"io"
	"sync"

	"github.com/andybalholm/brotli"
	"github.com/klauspost/compress/flate"
	"github.com/klauspost/compress/zstd"
)

const (
	deflateWindow = 15
	// maxWindow is the largest window that Brotli and zstd write with. Every decoder accepts a
	// smaller one than was asked for, and Brotli's largest would take all of an isolate's memory.
	maxWindow = 22
)

type writer interface {
	io.WriteCloser
	Flush() error
}

// encoder writes the frames of gzip and zlib itself, because the libraries' writers have no full
// flush, no smaller window and no change of level.
type encoder struct {
	options
	w       writer     // nil at the beginning, and after a full flush
	pool    *sync.Pool // where w goes afterwards; nil: nowhere
	held    []byte     // see canHold
	out     bytes.Buffer
	sum     hash.Hash32 // nil if the format needs none from us
	total   int
	started bool
}

// canHold reports whether input can wait without a writer. A writer takes over a megabyte, so a
// hundred small values that are compressed side by side would fill an isolate.
func (e *encoder) canHold(input []byte, f flush) bool {
	return e.w == nil && f == noFlush && len(e.held)+len(input) <= pieceSize
}

func (e *encoder) estimateSize(input []byte, f flush) int {
	if e.canHold(input, f) {
		return 2*(len(e.held)+len(input)) + len(e.dictionary)
	}
	window, total := 1<<min(e.window, maxWindow), e.total+len(e.held)+len(input)
	switch e.format {
	case "zstd":
		tables := map[zstd.EncoderLevel]int{zstd.SpeedBetterCompression: 4 << 20,
			zstd.SpeedBestCompression: 34 << 20}
		return 3<<20 + 2*window + tables[zstd.EncoderLevelFromZstd(e.level)] + len(e.dictionary)
	case "brotli":
		if e.w == nil && f == finish { // the library sizes its tables by the input
			window = min(window, total)
		}
		tables := 0
		if e.level >= 10 {
			tables = 8*window + 64*min(total, 256<<10)
		} else if e.level >= 5 {
			tables = 64 << 10 << e.level
		}
		return 2<<20 + tables + 2*window + 4*min(total, 2*window)
	}
	return 1200<<10 + len(e.dictionary)
}

func (e *encoder) run(input []byte, f flush) progress {
	p := progress{state: "idle"}
	if err := e.write(input, f); err != nil {
		p.state = "options"
	} else if f == finish {
		p.state = "end"
	}
	p.output, e.out = e.out.Bytes(), bytes.Buffer{}
	return p
}

func (e *encoder) write(input []byte, f flush) (err error) {
	if !e.started {
		e.started = true
		e.writeHeader()
	}
	if e.canHold(input, f) {
		e.held = append(e.held, input...)
		return nil
	}
	if e.w == nil {
		input, e.held = append(e.held, input...), nil
		if e.w, err = e.newWriter(); err != nil {
			return err
		}
	}
	e.total += len(input)
	if e.sum != nil {
		e.sum.Write(input)
	}
	if _, err := e.w.Write(input); err != nil || f == noFlush {
		return err
	}
	if f == finish {
		err = e.w.Close()
		e.writeTrailer()
		e.dropWriter()
		return err
	}
	err = e.w.Flush()
	if _, deflates := e.w.(*flate.Writer); deflates && f == fullFlush {
		e.dropWriter()
	}
	return err
}

func (e *encoder) newWriter() (writer, error) {
	window := min(e.window, maxWindow)
	switch {
	case e.format == "brotli":
		o := brotli.WriterOptions{Quality: e.level, LGWin: window}
		return brotli.NewWriterOptions(&e.out, o), nil
	case e.format == "zstd":
		return zstd.NewWriter(&e.out, zstd.WithEncoderConcurrency(1), zstd.WithZeroFrames(true),
			zstd.WithEncoderLevel(zstd.EncoderLevelFromZstd(e.level)),
			zstd.WithWindowSize(1<<window), zstd.WithEncoderCRC(e.checksum))
	case window < deflateWindow && e.level > 0:
		return flate.NewWriterWindow(&e.out, 1<<window)
	case e.level == 6: // zlib's default. Below 7, the library finds no repeats in short texts
		return e.newDeflater(7)
	}
	return e.newDeflater(e.level)
}

// deflaters has finished writers by their level. Making one costs several times as much as
// compressing a small value.
var deflaters [flate.BestCompression + 1]sync.Pool

func (e *encoder) newDeflater(level int) (writer, error) {
	if level < 0 || level >= len(deflaters) || len(e.dictionary) > 0 {
		return flate.NewWriterDict(&e.out, level, e.dictionary)
	}

	e.pool = &deflaters[level]
	if w, ok := e.pool.Get().(*flate.Writer); ok {
		w.Reset(&e.out)
		return w, nil
	}
	return flate.NewWriter(&e.out, level)
}

// dropWriter is called when the writer has nothing more to write.
func (e *encoder) dropWriter() {
	if e.pool != nil {
		e.pool.Put(e.w)
	}
	e.w, e.pool, e.dictionary = nil, nil, nil
}

// writeHeader follows RFC 1952 and RFC 1950.
func (e *encoder) writeHeader() {
	level := min(max(e.level, 0), 9)
	switch e.format {
	case "gzip":
		const unix = 3
		e.sum, e.dictionary = crc32.NewIEEE(), nil
		e.out.Write([]byte{0x1f, 0x8b, 8, 0, 0, 0, 0, 0, [10]byte{0: 4, 1: 4, 9: 2}[level], unix})
	case "deflate":
		e.sum = adler32.New()
		header := (e.window-8)<<12 | 8<<8 | [10]int{0, 0, 1, 1, 1, 1, 2, 3, 3, 3}[level]<<6
		var id []byte
		if len(e.dictionary) > 0 {
			header |= 1 << 5
			id = binary.BigEndian.AppendUint32(nil, adler32.Checksum(e.dictionary))
		}
		e.out.Write(binary.BigEndian.AppendUint16(nil, uint16(header+31-header%31)))
		e.out.Write(id)
	}
}

func (e *encoder) writeTrailer() {
	switch e.format {
	case "gzip":
		sum := binary.LittleEndian.AppendUint32(nil, e.sum.Sum32())
		e.out.Write(binary.LittleEndian.AppendUint32(sum, uint32(e.total)))
	case "deflate":
		e.out.Write(e.sum.Sum(nil))
	}
}
