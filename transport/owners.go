package transport

// RequestOwners is the name of the request with which a client asks who owns some shards. Its body
// is a list of shards. The response is a list with an [Owner] for each.
const RequestOwners = "owners"

// Owner is what a node knows of the owner of a shard. Token is 0 if it knows of none.
type Owner struct {
	Node  uint64 `msgpack:"node"`
	Token uint64 `msgpack:"token"`
	Epoch uint64 `msgpack:"epoch"`

	// ReleasedBy is the node that handed the shard over to Node. It is 0 after a failover, and if
	// the answering node does not know.
	ReleasedBy uint64 `msgpack:"released_by,omitempty"`
}
