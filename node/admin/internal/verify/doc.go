// Package verify compares what the replicas of a cluster have recorded: those of running nodes
// ([Cluster]), or those in data directories ([Data]). A node's only part is [AnswerHistory].
package verify
