package nodetest

import "math"

// CountChanges returns how many changes of the disk of node i [Cluster.KillAt] would count while f
// runs.
func (c *Cluster) CountChanges(i int, f func()) int {
	fuse := &c.running(i).fuse
	fuse.arm(math.MaxInt)
	defer fuse.arm(0)
	f()

	fuse.mu.Lock()
	defer fuse.mu.Unlock()
	return math.MaxInt - fuse.left
}
