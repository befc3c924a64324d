package ops

import (
	"time"

	"github.com/ringfence/ringfence/node/internal/handover/build"
)

// Status is the answer to the request "status": msgpack on the wire, JSON on the command line.
type Status struct {
	Cluster  string `json:"cluster" msgpack:"cluster"`
	Epoch    uint64 `json:"epoch" msgpack:"epoch"`
	Shards   int    `json:"shards" msgpack:"shards"`
	Replicas int    `json:"replicas" msgpack:"replicas"`
	// How many more nodes may fail, whichever they are, before a shard or the system shard stops.
	Tolerates int `json:"tolerates" msgpack:"tolerates"`
	// The same for whole zones. It is 0 in a cluster without zones.
	ToleratesZones int `json:"tolerates_zones" msgpack:"tolerates_zones,omitempty"`
	// Shards without an owner as far as known.
	Unowned int          `json:"unowned" msgpack:"unowned"`
	Nodes   []NodeStatus `json:"nodes" msgpack:"nodes"`
	// Moves lists the replicas that are being added or removed; it is empty in a stable cluster.
	Moves []Move `json:"moves" msgpack:"moves"`
	// Quarantined lists at most 100 objects of each node.
	Quarantined []Quarantined `json:"quarantined,omitempty" msgpack:"quarantined,omitempty"`
	// UnownedShards lists the shards that Unowned counts.
	UnownedShards []int             `json:"unowned_shards,omitempty" msgpack:"unowned_shards,omitempty"`
	Halted        []HaltedReplica   `json:"halted,omitempty" msgpack:"halted,omitempty"`
	Refused       []RefusedMessages `json:"refused,omitempty" msgpack:"refused,omitempty"`
	// Differences are the classes in which the programs of the nodes differ, as during an update.
	Differences []ClassDifference `json:"differences,omitempty" msgpack:"differences,omitempty"`
	// Backup is the writer's report, or another node's if none writes; nil without --backup.
	Backup *BackupStatus `json:"backup,omitempty" msgpack:"backup,omitempty"`
	// Held is nil if nothing is held on the nodes that answer.
	Held *Holds `json:"held,omitempty" msgpack:"held,omitempty"`
	// Rebalancing is nil if none is in progress, or if the system shard's leader does not say.
	Rebalancing *Rebalancing `json:"rebalancing,omitempty" msgpack:"rebalancing,omitempty"`
	// Setup says that the command setup has founded the cluster, or the one it was restored from.
	Setup bool `json:"setup,omitempty" msgpack:"setup,omitempty"`
	// ClusterName is the answering node's --cluster-name, or else that of another member.
	ClusterName string `json:"cluster_name,omitempty" msgpack:"cluster_name,omitempty"`
	// WithoutMajority has the groups, each shard-N or system, of whose voters no majority answers.
	WithoutMajority []string `json:"without_majority,omitempty" msgpack:"without_majority,omitempty"`
}

// NodeStatus is one node as the answering node sees it.
type NodeStatus struct {
	ID      string `json:"id" msgpack:"id"`
	Addr    string `json:"addr" msgpack:"addr"`
	State   string `json:"state" msgpack:"state"` // joining, up, leaving, suspect or dead
	Version string `json:"version" msgpack:"version"`
	Owned   int    `json:"owned" msgpack:"owned"` // shards it serves now
	// What is wrong with its disk, if anything is.
	Disk string `json:"disk,omitempty" msgpack:"disk,omitempty"`
	// HTTP is where it serves its metrics; empty if it serves none or does not say.
	HTTP string `json:"http,omitempty" msgpack:"http,omitempty"`
	// HTTPURL is HTTP with http:// or https:// before it; empty if the node does not say.
	HTTPURL string `json:"http_url,omitempty" msgpack:"http_url,omitempty"`
	// Build is the version of the node's program; empty if the node does not say.
	Build string `json:"build,omitempty" msgpack:"build,omitempty"`
	// Encrypted says that the node accepts only encrypted connections.
	Encrypted bool `json:"encrypted,omitempty" msgpack:"encrypted,omitempty"`
	// Certificate says when the node's certificate expires, if that is soon.
	Certificate string `json:"certificate,omitempty" msgpack:"certificate,omitempty"`
	// Zone is empty if the node has none, or if it is silent and its zone is not known.
	Zone string `json:"zone,omitempty" msgpack:"zone,omitempty"`
	// ClusterName is the node's --cluster-name; empty if it has none, or is silent.
	ClusterName string `json:"cluster_name,omitempty" msgpack:"cluster_name,omitempty"`
	// Reports says that a suspect or dead node still reaches the others, which cannot reach it.
	Reports bool `json:"reports,omitempty" msgpack:"reports,omitempty"`

	// Messages of the node's objects: those that wait, and those delivered since it started. They
	// tell an export whether any were under way.
	MessagesWaiting   int    `json:"-" msgpack:"messages_waiting,omitempty"`
	MessagesDelivered uint64 `json:"-" msgpack:"messages_delivered,omitempty"`
	// MessagesWithin counts those that were delivered within one class, by class.
	MessagesWithin map[string]uint64 `json:"-" msgpack:"messages_within,omitempty"`
}

// NodeInfo names a node by its ID and its --listen address as others reach it.
type NodeInfo struct {
	ID   string `json:"id" msgpack:"id"`
	Addr string `json:"addr" msgpack:"addr"`
}

// Quarantined is an object that does not run for a while, because the nodes that ran it died.
type Quarantined struct {
	Object string    `json:"object" msgpack:"object"`
	Method string    `json:"method" msgpack:"method"` // ran when the last node died
	Until  time.Time `json:"until" msgpack:"until"`
}

// HaltedReplica is a replica that does not work any more. Its group goes on without it while a
// majority works.
type HaltedReplica struct {
	Group string `json:"group" msgpack:"group"` // shard-N or system
	Node  string `json:"node" msgpack:"node"`
	Cause string `json:"cause" msgpack:"cause"`
}

// RefusedMessages counts the messages of one node that another one did not accept, since the
// receiver started.
type RefusedMessages struct {
	From string `json:"from" msgpack:"from"`
	By   string `json:"by" msgpack:"by"`
	// Refused counts impossible messages: the sender has a bug, or its machine has a fault.
	Refused uint64 `json:"refused" msgpack:"refused"`
	Dropped uint64 `json:"dropped" msgpack:"dropped"` // came faster than they could be handled
}

// ClassDifference is a class in which the programs of the nodes differ.
type ClassDifference = build.Difference

// NodeClass is one node's side of a ClassDifference.
type NodeClass = build.NodeClass

// Move is one replica that is being added or removed.
type Move struct {
	Group string `json:"group" msgpack:"group"` // shard-N or system
	Step  string `json:"step" msgpack:"step"`   // filling, leaving
	Node  string `json:"node" msgpack:"node"`
}

// WhereRequest is the body of the request "where".
type WhereRequest struct {
	Class string `msgpack:"class"`
	Key   string `msgpack:"key"`
}

// Where is the answer to "where".
type Where struct {
	Object   string     `json:"object" msgpack:"object"`
	Shard    uint32     `json:"shard" msgpack:"shard"`
	Epoch    uint64     `json:"epoch" msgpack:"epoch"`
	Token    uint64     `json:"token" msgpack:"token"` // 0 if no owner is known
	Owner    NodeInfo   `json:"owner" msgpack:"owner"`
	Replicas []NodeInfo `json:"replicas" msgpack:"replicas"`
}
