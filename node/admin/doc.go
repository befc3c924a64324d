// Package admin serves operators. It has two jobs: the status, health and metrics of a node and its
// cluster, and the operations on objects.
//
// [Admin] answers one node's named requests, and stands behind its HTTP port (internal/httpport).
// [VerifyCluster], [VerifyData] (internal/verify) and [CheckArgument] run outside the nodes.
//
// Not for applications.
package admin
