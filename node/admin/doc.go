// Package admin serves operators: the status of a node and its cluster, the location and contents
// of objects, verification of the nodes' histories, and health checks.
//
// [Admin] serves one node's named requests and its HTTP port. [VerifyCluster], [VerifyData] and
// [CheckArgument] run outside the nodes.
package admin
