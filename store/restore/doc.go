// Package restore fills a new data directory from a backup, from the directories of stopped nodes,
// or from both. The first node that starts on it founds a new cluster. Not for applications.
//
// [Run] first chooses a source for each old shard, and refuses before it has written anything. Then
// one loader takes the sources' writes, and puts each into the new shard of its object.
//
// A [Standby] gives that loader one round of package follow after the other. Run finishes it.
package restore
