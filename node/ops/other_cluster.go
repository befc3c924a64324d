package ops

// OtherCluster is a cluster that counts on the same address as the reporting node's cluster.
type OtherCluster struct {
	ID string `json:"id"`
	// Displaced are the members of this cluster at whose addresses it answers.
	Displaced []string `json:"displaced,omitempty"`
	// Seeds are the addresses in the node's --join at which it answers.
	Seeds []string `json:"seeds,omitempty"`
	// Expects says that it looks for a node of its own at the reporting node's address.
	Expects bool `json:"expects,omitempty"`
	// Gossip is the --gossip address of one of its nodes, and Join of one of this cluster's. Either
	// is empty if it is not known.
	Gossip string `json:"gossip,omitempty"`
	Join   string `json:"join,omitempty"`
}
