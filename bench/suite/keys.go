package suite

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"fmt"
	"strconv"
	"sync/atomic"
)

// NewPrefix returns a fresh value for Env.Prefix.
func NewPrefix() string {
	var id [5]byte
	rand.Read(id[:]) // never fails
	return "bench-" + hex.EncodeToString(id[:])
}

// keys names the objects of one target. No other target has the same names, so all objects start
// empty.
type keys string

// keySource makes the keys of all targets of a run. It travels in the run's context.
type keySource struct {
	prefix string
	count  atomic.Int64
}

type keySourceKey struct{}

func withPrefix(ctx context.Context, prefix string) context.Context {
	return context.WithValue(ctx, keySourceKey{}, &keySource{prefix: prefix})
}

func newKeys(ctx context.Context) keys {
	s, ok := ctx.Value(keySourceKey{}).(*keySource)
	if !ok {
		s = &keySource{prefix: NewPrefix()}
	}
	return keys(fmt.Sprintf("%s%02x-", s.prefix, s.count.Add(1)))
}

func (k keys) of(object int) string { return string(k) + strconv.Itoa(object) }
