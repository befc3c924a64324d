package admin

import (
	"fmt"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/ringfence/ringfence/node/internal/handover/build"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/transport"
)

// selfStatus is a node's report of its own status. The lists are not fields of NodeStatus, because
// programs may compare values of that type with ==.
type selfStatus struct {
	ops.NodeStatus
	Quarantined []ops.Quarantined     `msgpack:"quarantined,omitempty"`
	Halted      []ops.HaltedReplica   `msgpack:"halted,omitempty"`
	Refused     []ops.RefusedMessages `msgpack:"refused,omitempty"`
	Groups      *groupsLed            `msgpack:"groups,omitempty"`
	Classes     *build.Build          `msgpack:"classes,omitempty"`
	Backup      *ops.BackupStatus     `msgpack:"backup,omitempty"`
	Held        *ops.Holds            `msgpack:"held,omitempty"`
	Rebalancing *ops.Rebalancing      `msgpack:"rebalancing,omitempty"`
	Unreachable []ring.NodeID         `msgpack:"unreachable,omitempty"` // if it runs the sequencer
}

// NodeRequest encodes the body of the requests "leave" and "remove" for the node with the given ID.
func NodeRequest(id string) ([]byte, error) {
	n, err := ring.ParseNodeID(id)
	if err != nil {
		return nil, err
	}
	return msgpack.Marshal(uint64(n))
}

// DecodeStatus decodes the response to "status". It is safe on untrusted input.
func DecodeStatus(b []byte) (ops.Status, error) {
	var s ops.Status
	err := transport.DecodeBody(b, &s)
	return s, err
}

// DecodeWhere decodes the response to "where". It is safe on untrusted input.
func DecodeWhere(b []byte) (ops.Where, error) {
	var w ops.Where
	err := transport.DecodeBody(b, &w)
	return w, err
}

// Placed counts the shards that a ring places first on the member that listens at addr. answer is
// the response to the request "ring".
func Placed(answer []byte, addr string) (placed int, err error) {
	r, err := ring.Decode(answer)
	if err != nil {
		return 0, fmt.Errorf("the response is not a ring: %w", err)
	}
	var self ring.NodeID
	var members []ring.NodeID
	for _, m := range r.Members() {
		if m.State.Stays() {
			members = append(members, m.ID)
		}
		if m.Addr == addr {
			self = m.ID
		}
	}
	place, err := ring.PlaceFor(r, members)
	for _, nodes := range place {
		if nodes[0] == self {
			placed++
		}
	}
	return placed, err
}
