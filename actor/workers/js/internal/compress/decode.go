package compress

import (
	"io"
	"runtime"
)

// pieceSize is how much output ends a call.
const pieceSize = 64 << 10

// decoder lets JavaScript push input into libraries that pull it. They run in a goroutine, but only
// while run waits, so the fields need no lock. iter.Pull cannot do this: it crashes the process if
// its caller is locked to a thread at some calls and not at others, as steps are.
type decoder struct {
	options
	measure func() (stop func()) // see engine.VM.MeasureHelper
	stop    func()

	resume chan struct{} // nil before the first call
	paused chan string   // carries progress.state

	in, out []byte
	last    bool // no input follows in
	size    int
	ended   string // the final state
}

func (d *decoder) estimateSize(input []byte, _ flush) int {
	switch {
	case d.size > 0 || len(input) == 0:
	case d.format == "brotli":
		d.size = 1<<20 + readBrotliWindow(input[0])
	case d.format == "zstd":
		d.size = 2<<20 + maxZstdWindow
	}
	return 256<<10 + d.size + len(d.dictionary)
}

func (d *decoder) run(input []byte, f flush) progress {
	if d.ended != "" {
		return progress{state: d.ended, unused: len(input)}
	}
	d.in, d.last = append(d.in, input...), f == finish
	if d.resume == nil {
		d.resume, d.paused = make(chan struct{}), make(chan string)
		go d.work()
	} else {
		d.resume <- struct{}{}
	}
	p := progress{state: <-d.paused}
	p.output, p.unused, d.out = d.out, len(d.in), nil
	return p
}

func (d *decoder) close() {
	if d.resume != nil {
		close(d.resume)
	}
}

// The remaining methods run in the goroutine.

func (d *decoder) work() {
	d.stop = d.measure()
	d.ended = describeFault(d.decode())
	d.stop()
	d.paused <- d.ended
}

// pause waits for the next call. It ends the goroutine if the decoder is closed instead.
func (d *decoder) pause(state string) {
	d.stop()
	d.paused <- state
	if _, ok := <-d.resume; !ok {
		runtime.Goexit()
	}
	d.stop = d.measure()
}

// await reports whether n more bytes of input have come.
func (d *decoder) await(n int) bool {
	for len(d.in) < n && !d.last {
		d.pause("idle")
	}
	return len(d.in) >= n
}

func (d *decoder) Read(p []byte) (int, error) {
	if !d.await(1) {
		return 0, io.EOF
	}
	n := copy(p, d.in)
	d.in = d.in[n:]
	return n, nil
}

// ReadByte keeps package flate from reading past the end of its data.
func (d *decoder) ReadByte() (byte, error) {
	if len(d.in) == 0 && !d.await(1) {
		return 0, io.EOF
	}
	b := d.in[0]
	d.in = d.in[1:]
	return b, nil
}

func (d *decoder) Write(p []byte) (int, error) {
	if d.out = append(d.out, p...); len(d.out) >= pieceSize {
		d.pause("full")
	}
	return len(p), nil
}
