// Package overlay lets a node work on the objects of another cluster without changing anything
// there: for `dev --from`. An object is copied when it is first called here. Only calls of live
// classes go to the cluster.
//
// Not for applications.
package overlay
