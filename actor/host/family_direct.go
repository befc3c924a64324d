package host

import (
	"context"

	"github.com/ringfence/ringfence/actor/codec"
)

// ConnectionOrder is the Order of a call that may have come over a connection.
type ConnectionOrder interface {
	Order
	// Connection returns a context that ends with the connection. All calls of one connection
	// return the same.
	Connection() context.Context
}

func (c *Call) connection() context.Context {
	if o, ok := c.Order.(ConnectionOrder); ok {
		return o.Connection()
	}
	return context.Background()
}

// serveDirect answers a call of the family's DirectMethod, and reports whether c is one.
func (sh *ownedShard) serveDirect(cl *class, c *Call) bool {
	if cl != sh.h.family {
		return false
	}
	f := cl.Options().Family
	if f == nil || f.ServeDirect == nil && f.Direct == nil || c.Method != f.DirectMethod {
		return false
	}
	r := &Result{Encoding: uint8(codec.EncodingMsgpack), Epoch: uint64(sh.lease.Epoch()),
		Token: uint64(sh.lease.Token())}
	go func() {
		if f.ServeDirect != nil {
			r.Value = f.ServeDirect(c.connection(), c.Arg)
		} else {
			r.Value = f.Direct(c.Arg)
		}
		c.Respond(r)
	}()
	return true
}
