package nodetest

import "testing/synctest"

// BeforeRead makes every node call f before each read of a shard's state, also after a restart. An
// error of f fails the read. With nil, reads work again.
func (c *Cluster) BeforeRead(f func(key []byte) error) {
	for _, m := range c.members {
		if f == nil {
			m.beforeRead.Store(nil)
		} else {
			m.beforeRead.Store(&f)
		}
	}
}

// CancelKill takes back KillAt, which would otherwise strike the node's next run. It returns the
// number of changes that were left, once a kill that has begun is complete.
func (c *Cluster) CancelKill(i int) (left int) {
	f := &c.member(i).fuse
	f.mu.Lock()
	left = f.left
	f.left = 0
	f.mu.Unlock()

	synctest.Wait()
	return left
}
