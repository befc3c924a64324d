// Package heal brings a node back whose data directory is damaged, or whose cluster has replaced
// it. It collects the facts from the disk and from the other members, and package verdict decides.
//
// The database can be replaced only while it opens. So Open asks for a directory with known damage,
// and a Healer has a running node start again. A node that may not rebuild continues with what it
// has, leaves its shards to others, and asks again.
package heal
