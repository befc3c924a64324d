// Package deploy stores the versions of Workers in a cluster, and brings them to its processes. It
// links no engine. Package plan has the rules; this one has the requests and the waiting.
//
// Two classes store everything, so it is replicated, fenced and backed up as objects are. The one
// object of RingfenceWorkers has the table (table.go). RingfenceFile has one object for each file
// (file.go), and a version is the file that names all its others (manifest.go). A file removes
// itself within a day when no version needs it. The classes take no calls. Any node takes the
// requests of wire.go, and its [Service] passes them to the object's owner.
//
// Each process with --workers has a [Follower], which asks for the table once a second and says
// with that what it runs. [Deploy] uploads, announces, waits until all have loaded the version, and
// switches. Nodes are woken at both steps. If another deployment comes first, it announces again
// (complete.go).
//
// No object goes back to an older table. A Follower never takes a lower revision, and a new owner
// calls [Follower.Refresh] before its first event. Every earlier owner has read its table before
// that.
//
// Not for applications.
package deploy
