package compress

import (
	"hash/crc32"

	"github.com/ringfence/ringfence/actor/workers/js/engine"
)

// options are those of runtime/codec.js.
type options struct {
	format        string
	level, window int // window is a power of two's exponent
	dictionary    []byte
	checksum      bool // for zstd
}

// flush says how much of the input must be in the output. The numbers are those of zlib.
type flush int

const (
	noFlush   flush = 0
	fullFlush flush = 3 // later output does not refer to earlier input
	finish    flush = 4
)

// progress is the result of a call.
type progress struct {
	output []byte
	// state is "idle" if input is needed, "full" if more output waits, "end", or a fault of the
	// data: see describeFault.
	state  string
	unused int // bytes of input after the end
}

type codec interface {
	// estimateSize returns the bytes of memory that the codec needs for a call of run.
	estimateSize(input []byte, f flush) int
	run(input []byte, f flush) progress
}

// Funcs returns the functions for one VM. runtime/border.d.ts has their signatures.
func Funcs(vm func() *engine.VM) map[string]engine.Func {
	return map[string]engine.Func{
		"openCodec": func(a engine.Args) (any, error) {
			o := options{a.Text(1), a.Int(2), a.Int(3), a.Bytes(4), a.Bool(5)}
			if a.Bool(0) {
				return &engine.Native{Value: &encoder{options: o}, Size: len(o.dictionary)}, nil
			}
			d := &decoder{options: o, measure: vm().MeasureHelper}
			return &engine.Native{Value: d, Size: len(o.dictionary), Free: d.close}, nil
		},
		"runCodec": func(a engine.Args) (any, error) {
			n, input, f := a.Native(0), a.Bytes(1), flush(a.Int(2))
			if n == nil {
				return nil, engine.Throw("Error", "zlib binding closed")
			}
			c := n.Value.(codec)
			if err := n.Grow(c.estimateSize(input, f)); err != nil {
				return nil, err
			}
			if e, ok := c.(*encoder); ok {
				vm().Measure() // one block of Brotli can take a second
				e.level = a.Int(3)
			}
			p := c.run(input, f)
			return []any{p.output, p.state, p.unused}, nil
		},
		"closeCodec": func(a engine.Args) (any, error) {
			a.Native(0).Close()
			return nil, nil
		},
		"hasRoom": func(a engine.Args) (any, error) { return vm().HasRoom(a.Int(0)), nil },
		"crc32": func(a engine.Args) (any, error) {
			return int64(crc32.Update(uint32(a.Int(1)), crc32.IEEETable, a.Bytes(0))), nil
		},
	}
}
