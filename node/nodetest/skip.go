package nodetest

import "time"

// Skip lets d pass while the power of all nodes is off, and then restarts those that ran. That is
// far cheaper than time.Sleep, because no timer runs meanwhile. Objects lose their memory, and
// alarms that became due fire at the end, not at their times. Close all sockets first, or their
// gateway keeps looking for an owner. Skip needs virtual time.
func (c *Cluster) Skip(d time.Duration) {
	c.t.Helper()
	if !inBubble() {
		c.t.Fatal("nodetest: Skip needs virtual time: run the test in synctest.Test")
	}
	end := time.Now().Add(d)
	var ran []int
	for i, m := range c.members {
		if c.Node(i) != nil {
			ran = append(ran, i)
			c.Kill(i)
		}
		c.net.Reset(c.outside, m.host) // a client checks an open connection four times a second
	}
	time.Sleep(time.Until(end))
	// Each node gets its own build back, also in the middle of a rolling update.
	c.restart(ran, func(m *member) { c.runWith(m, m.classes) })
}
