// Package hosting is the other side of package actor: what hosts, nodes and tools need to run a
// class or to implement a reference. Not for applications.
//
// A host calls a class through a [Class]. It gives each activation a State, which is made of a
// [Backend] and a [Runtime].
package hosting
