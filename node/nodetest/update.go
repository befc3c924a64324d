package nodetest

import "github.com/ringfence/ringfence/actor"

// Build sets the classes of nodes that start from now on, by Restart, Relocate or Add, as a new
// build of the program would. Running nodes keep their classes. After [StartApp], the new build
// also has the application's Authorize, and its classes that have other names.
func (c *Cluster) Build(classes ...actor.Class) { c.classes = c.withApp(classes) }

// Update stops node i and restarts it with other classes. A rolling update is
//
//	for i := range c.Len() {
//		c.Update(i, newClasses...)
//	}
func (c *Cluster) Update(i int, classes ...actor.Class) {
	c.t.Helper()
	c.Build(classes...)
	if c.Node(i) != nil {
		c.Stop(i)
	}
	c.Restart(i)
}
