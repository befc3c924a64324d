package admin

import (
	"fmt"
	"time"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/ringfence/ringfence/node/handover/build"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/transport"
)

// NodeInfo names a node by its ID and its --listen address as others reach it.
type NodeInfo struct {
	ID   string `json:"id" msgpack:"id"`
	Addr string `json:"addr" msgpack:"addr"`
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
	// Build is the version of the node's program; empty if the node does not say.
	Build string `json:"build,omitempty" msgpack:"build,omitempty"`
	// Encrypted says that the node accepts only encrypted connections.
	Encrypted bool `json:"encrypted,omitempty" msgpack:"encrypted,omitempty"`
	// Certificate says when the node's certificate expires, if that is soon.
	Certificate string `json:"certificate,omitempty" msgpack:"certificate,omitempty"`
}

// selfStatus is a node's report of its own status. The lists are not fields of NodeStatus, because
// programs may compare values of that type with ==.
type selfStatus struct {
	NodeStatus
	Quarantined []Quarantined     `msgpack:"quarantined,omitempty"`
	Halted      []HaltedReplica   `msgpack:"halted,omitempty"`
	Refused     []RefusedMessages `msgpack:"refused,omitempty"`
	Groups      *groupsLed        `msgpack:"groups,omitempty"`
	Classes     *build.Build      `msgpack:"classes,omitempty"`
}

// Quarantined is an object that does not run for a while, because the nodes that ran it died.
type Quarantined struct {
	Object string    `json:"object" msgpack:"object"`
	Method string    `json:"method" msgpack:"method"` // ran when the last node died
	Until  time.Time `json:"until" msgpack:"until"`
}

// Status is the answer to the request "status": msgpack on the wire, JSON on the command line.
type Status struct {
	Cluster  string `json:"cluster" msgpack:"cluster"`
	Epoch    uint64 `json:"epoch" msgpack:"epoch"`
	Shards   int    `json:"shards" msgpack:"shards"`
	Replicas int    `json:"replicas" msgpack:"replicas"`
	// How many more nodes may fail, whichever they are, before a shard or the system shard stops.
	Tolerates int `json:"tolerates" msgpack:"tolerates"`
	// Shards without an owner as far as known.
	Unowned int          `json:"unowned" msgpack:"unowned"`
	Nodes   []NodeStatus `json:"nodes" msgpack:"nodes"`
	// Moves lists the replicas that are being added or removed; it is empty in a stable cluster.
	Moves []Move `json:"moves" msgpack:"moves"`
	// Quarantined lists at most 100 objects of each node.
	Quarantined []Quarantined `json:"quarantined,omitempty" msgpack:"quarantined,omitempty"`
	// UnownedShards lists the shards that Unowned counts, if all responding nodes report their
	// shards.
	UnownedShards []int             `json:"unowned_shards,omitempty" msgpack:"unowned_shards,omitempty"`
	Halted        []HaltedReplica   `json:"halted,omitempty" msgpack:"halted,omitempty"`
	Refused       []RefusedMessages `json:"refused,omitempty" msgpack:"refused,omitempty"`
	// Differences are the classes in which the programs of the nodes differ, as during an update.
	Differences []ClassDifference `json:"differences,omitempty" msgpack:"differences,omitempty"`
}

// ClassDifference is a class in which the programs of the nodes differ.
type ClassDifference = build.Difference

// Move is one replica that is being added or removed.
type Move struct {
	Group string `json:"group" msgpack:"group"` // shard-N or system
	Step  string `json:"step" msgpack:"step"`   // filling, leaving
	Node  string `json:"node" msgpack:"node"`
}

// NodeRequest encodes the body of the requests "leave" and "remove" for the node with the given ID.
func NodeRequest(id string) ([]byte, error) {
	n, err := ring.ParseNodeID(id)
	if err != nil {
		return nil, err
	}
	return msgpack.Marshal(uint64(n))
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

// DecodeStatus decodes the response to "status". It is safe on untrusted input.
func DecodeStatus(b []byte) (Status, error) {
	var s Status
	err := transport.DecodeBody(b, &s)
	return s, err
}

// DecodeWhere decodes the response to "where". It is safe on untrusted input.
func DecodeWhere(b []byte) (Where, error) {
	var w Where
	err := transport.DecodeBody(b, &w)
	return w, err
}

// WhereRequest is the body of the request "where".
type WhereRequest struct {
	Class string `msgpack:"class"`
	Key   string `msgpack:"key"`
}

// Placed counts the shards that a ring places first on the member that listens at addr. answer is
// the response to the request "ring".
func Placed(answer []byte, addr string) (placed int, err error) {
	r, err := ring.Decode(answer)
	if err != nil {
		return 0, fmt.Errorf("the answer is not a ring: %w", err)
	}
	var self ring.NodeID
	var members []ring.NodeID
	for _, m := range r.Members() {
		if members = append(members, m.ID); m.Addr == addr {
			self = m.ID
		}
	}
	place, err := ring.Place(members, r.Shards(), 1)
	for _, nodes := range place {
		if nodes[0] == self {
			placed++
		}
	}
	return placed, err
}
