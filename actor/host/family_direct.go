package host

import "github.com/ringfence/ringfence/actor"

// serveDirect answers a call of the family's DirectMethod, and reports whether c is one.
func (sh *ownedShard) serveDirect(cl *class, c *Call) bool {
	if cl != sh.h.family {
		return false
	}
	f := cl.Options().Family
	if f == nil || f.Direct == nil || c.Method != f.DirectMethod {
		return false
	}
	r := &Result{Encoding: uint8(actor.EncodingMsgpack), Epoch: uint64(sh.lease.Epoch()),
		Token: uint64(sh.lease.Token())}
	go func() {
		r.Value = f.Direct(c.Arg)
		c.Respond(r)
	}()
	return true
}
