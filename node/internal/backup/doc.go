// Package backup is a node's part in the continuous backup. Not for applications.
//
// Every node answers the writer: it marks its shards, and reads their logs and states. The writer
// runs on the leader of the system shard, under that shard's token. Package moment decides whether
// a moment counts, and package store/backup has the files.
package backup
