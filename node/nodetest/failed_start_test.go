package nodetest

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
