// Package admin reports the status, health and metrics of a node and its cluster.
//
// [Admin] answers one node's named requests, and stands behind its HTTP port (internal/httpport).
// It also mounts the operations on objects (internal/objects) and the console's editor of Workers
// (internal/editor). [VerifyCluster], [VerifyData] (internal/verify) and [CheckArgument] run
// outside the nodes.
//
// Not for applications.
package admin
