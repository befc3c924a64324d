package wrangler

import (
	"errors"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/cmd/internal/workers/subprocess"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// In this process, the code would end the test with a stack overflow.
func TestDeepNestingEndsOnlyTheBundler(t *testing.T) {
	slowtest.Only(t)
	const depth = 2 << 20
	code := "export default " + strings.Repeat("[", depth) + strings.Repeat("]", depth)
	_, _, _, formErr := ReadForm(t.Context(), makeForm(t, "", code))

	enter(t, files{"wrangler.jsonc": config("")})
	_, u := build(t, Options{})
	_, editErr := Rebundle(u, map[string][]byte{u.Sources.Entry: []byte(code)})

	for _, err := range []error{formErr, editErr} {
		same(t, errors.Is(err, subprocess.ErrAborted), true)
		says(t, err, "make large or deeply nested data an asset")
	}
}
