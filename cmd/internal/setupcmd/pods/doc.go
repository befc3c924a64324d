// Package pods decides what the pods of a StatefulSet do: which one founds or restores the cluster
// when all directories are empty, and which nodes leave before it shrinks ([PlanScaling]).
//
// A restored directory founds a cluster. So only pod 0 restores, and only after the other founders
// have said that they have no cluster. Silence proves nothing: a live cluster may be restarting, or
// cut off. The other founders start at once, since they are one too few to found an empty cluster.
// Further pods would make up that number, so they wait until there is a cluster.
package pods
