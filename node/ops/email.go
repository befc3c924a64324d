package ops

// WorkersEmail is what a process knows of its mail servers. It has no address of a message.
type WorkersEmail struct {
	Domains  string `json:"domains,omitempty"` // of --email-domains: sorted, with commas
	HasRelay bool   `json:"has_relay,omitempty"`
	// RelayProblem says why messages cannot be sent.
	RelayProblem string `json:"relay_problem,omitempty"`

	// These count the messages for the relay, by outcome.
	Sent    uint64 `json:"sent,omitempty"`
	Failed  uint64 `json:"failed,omitempty"`
	Unknown uint64 `json:"unknown,omitempty"`

	// These count the recipients at --lmtp, by outcome.
	Accepted uint64 `json:"accepted,omitempty"`
	Rejected uint64 `json:"rejected,omitempty"`
	Deferred uint64 `json:"deferred,omitempty"`
}

// UnservedEmail has the addresses of a Worker whose domains the cluster has stopped taking mail for.
type UnservedEmail struct {
	Worker    string   `json:"worker"`
	Addresses []string `json:"addresses"`
}
