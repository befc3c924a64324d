// Package program describes a bundled Workers project, as the processes of a cluster run it. It
// links no engine, so that the table of deployments can use it.
//
// Not for applications.
package program
