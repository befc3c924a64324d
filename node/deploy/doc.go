// Package deploy stores the versions of Workers in a cluster, and brings them to its processes. It
// links no engine.
//
// Not for applications.
package deploy
