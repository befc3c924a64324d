package cache

import (
	"io"

	"github.com/ringfence/ringfence/actor/workers/js/engine"
	"github.com/ringfence/ringfence/actor/workers/js/internal/cache/rules"
)

// Step is what the functions need of the step that calls them.
type Step interface {
	// Cache returns the cache of the step's Worker, or nil if it has none.
	Cache() *Cache
	// Begin begins the operation that the first argument names. Call complete once.
	Begin(a engine.Args) (complete func(result any, err error), _ error)
	// AfterGate calls f once the step's writes are durable, or with an error if they never are.
	AfterGate(f func(error))
	// Decodes reports whether JavaScript reads a body with this Content-Encoding decoded.
	Decodes(coding string) bool
	// OpenBody returns the number and the length of a body that JavaScript can read or pass on.
	// Reading undoes the coding, unless that is "".
	OpenBody(r io.Reader, length int64, coding string, release func()) []any
	// HasSpareMemory reports whether the isolate, which has just grown by some bytes, may grow
	// further for the sake of the cache.
	HasSpareMemory(grown int) bool
}

// Funcs are the functions for JavaScript. runtime/border.d.ts has their signatures.
var Funcs = map[string]func(Step, engine.Args) (any, error){
	"matchCache":  match,
	"deleteCache": remove,
	"beginPut":    beginPut,
	"writePut":    writePut,
	"commitPut":   commitPut,
	"abandonPut":  abandonPut,
}

func readRequest(a engine.Args) (key, rules.Header) {
	return key{a.Text(0), a.Text(1)}, rules.Header(a.Text(2))
}

func match(s Step, a engine.Args) (any, error) {
	complete, err := s.Begin(a)
	if err != nil {
		return nil, err
	}

	var h *hit
	if c := s.Cache(); c != nil {
		h = c.match(readRequest(a.List(1)))
	}
	if h == nil {
		complete(nil, nil)
		return nil, nil
	}

	coding := h.coding()
	if !s.Decodes(coding) {
		coding = ""
	}

	var content any
	if h.isCopied() {
		whole := make([]byte, h.Length())
		_, _ = io.ReadFull(h.body, whole) // it reads memory
		content = whole
	} else {
		content = s.OpenBody(h.body, h.Length(), coding, h.release)
	}
	encoded := h.Encoded && coding == ""
	complete([]any{h.Status, h.StatusText, string(h.Header), encoded, content}, nil)
	return nil, nil
}

func remove(s Step, a engine.Args) (any, error) {
	complete, err := s.Begin(a)
	if err != nil {
		return nil, err
	}

	c := s.Cache()
	if c == nil {
		complete(false, nil)
		return nil, nil
	}
	k, _ := readRequest(a.List(1))
	publish(s, complete, c.beginDelete(k), func() {})
	return nil, nil
}

func beginPut(s Step, a engine.Args) (any, error) {
	c := s.Cache()
	if c == nil {
		return nil, nil
	}

	k, request := readRequest(a.List(0))
	response := rules.Head{Status: a.Int(1), StatusText: a.Text(2),
		Header: rules.Header(a.Text(3)), Encoded: a.Bool(4)}
	w := c.beginPut(k, request, response, int64(a.Number(5)))
	if w == nil {
		return nil, nil
	}
	return &engine.Native{Value: w, Size: entryBytes + len(request), Free: w.abandon}, nil
}

// writePut gives up a clone when the isolate fills. The original buffers all that its slower client
// has not taken yet, and would exceed the memory limit.
func writePut(s Step, a engine.Args) (any, error) {
	w := a.Native(0).Value.(*put)
	piece, isLongClone := readPiece(a, 1), a.Bool(2)
	if isLongClone && !s.HasSpareMemory(len(piece)) {
		w.abandon()
	}
	return w.write(piece), nil
}

func commitPut(s Step, a engine.Args) (any, error) {
	handle := a.Native(1)
	defer handle.Close()
	complete, err := s.Begin(a)
	if err != nil {
		return nil, err
	}

	w := handle.Value.(*put)
	handle.Free = nil
	w.write(readPiece(a, 2))
	commit := func() bool {
		w.commit()
		return true
	}
	publish(s, complete, commit, w.abandon)
	return nil, nil
}

func abandonPut(_ Step, a engine.Args) (any, error) {
	a.Native(0).Close()
	return nil, nil
}

func readPiece(a engine.Args, i int) []byte {
	if text, ok := a.Any(i).(string); ok {
		return []byte(text)
	}
	return a.Bytes(i)
}

// publish makes a change once the object's earlier writes are durable. Otherwise another request
// could read from the cache what a crash then loses.
func publish(s Step, complete func(any, error), commit func() bool, abandon func()) {
	s.AfterGate(func(err error) {
		if err != nil {
			abandon()
			complete(false, nil)
			return
		}
		complete(commit(), nil)
	})
}
