// Package list has the two containers of the object host: a list that is linked through its own
// elements, and a queue. Neither allocates for each element.
//
// Not for applications.
package list
