// Package loader has the decisions of Worker loaders: which code is accepted, which is cached, who
// gets a child process, how many lines are logged, and what a tail gets. It is pure.
//
// Not for applications.
package loader
