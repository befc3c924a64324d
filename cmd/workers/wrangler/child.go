package wrangler

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/cmd/internal/workers/subprocess"
	"github.com/ringfence/ringfence/node/deploy"
)

// The limits of one bundle that a node makes.
const (
	bundleTime   = time.Minute
	bundleMemory = 2 << 30
)

// A node bundles in a child process. The bundler has no limits: in the node itself, some megabytes
// of nested brackets would overflow a stack, and that ends the process.
var (
	rebundleInChild = subprocess.Func[edit, bundled]{Name: "rebundle", Run: bundleEdit,
		Time: bundleTime, Memory: bundleMemory}
	bundleFormInChild = subprocess.Func[formCode, bundled]{Name: "bundle", Run: bundleFormCode,
		Time: bundleTime, Memory: bundleMemory}
)

func init() {
	rebundleInChild.Serve()
	bundleFormInChild.Serve()
}

// bundled is the result of a child.
type bundled struct {
	Code, Map   []byte
	Wasm        map[string][]byte
	ExportNames []string
	Engine      program.Engine          // of a form
	Warnings    []string                // of a form
	Inputs      map[string]deploy.Input // of an edit
}

// newBundled gives the source map the names that the inputs have outside the bundler.
func newBundled(out *output, inputs map[string]deploy.Input) bundled {
	sourceMap := bytes.ReplaceAll(out.sourceMap, []byte(storedSpace+":"), nil)
	return bundled{Code: out.code, Map: bytes.ReplaceAll(sourceMap, []byte(moduleMark), nil),
		Wasm: collectWasm(inputs, out.code), ExportNames: out.meta.Outputs["worker.js"].Exports}
}

func callChild[In any](ctx context.Context, f *subprocess.Func[In, bundled],
	in In) (bundled, error) {
	out, err := f.Call(ctx, in)
	if errors.Is(err, subprocess.ErrAborted) {
		err = fmt.Errorf("cannot bundle the code: %w; make large or deeply nested data an asset, "+
			"or run `ringfence deploy`, which bundles on your machine", err)
	}
	return out, err
}
