package ops

// Verification is what admin.VerifyCluster and admin.VerifyData found.
type Verification struct {
	Cluster    string          `json:"cluster"`
	OK         bool            `json:"ok"` // the checks found no violation
	Groups     []VerifiedGroup `json:"groups"`
	Rings      VerifiedRings   `json:"rings"`
	Violations []string        `json:"violations"` // each names shard, tokens, indices and nodes
	// Wrong lists the nodes that sent impossible messages. The receivers ignored them, so they are
	// not violations.
	Wrong     []WrongSender  `json:"wrong_senders"`
	Unchecked []string       `json:"unchecked"` // what could not be checked, and why
	Nodes     []VerifiedNode `json:"nodes"`
}

// VerifiedNode says where a node's history was read.
type VerifiedNode struct {
	ID   string `json:"id"`
	From string `json:"from"` // its --listen address or its data directory
}

// WrongSender is a node whose messages other nodes refused.
type WrongSender struct {
	Node    string   `json:"node"`
	Refused uint64   `json:"refused"`
	By      []string `json:"by"`
}

// VerifiedGroup is the verdict on one shard, or on the system shard.
type VerifiedGroup struct {
	Group    string `json:"group"`    // shard-N or system
	Copies   int    `json:"copies"`   // replicas whose histories were compared
	Expected int    `json:"expected"` // replicas as the newest ring has them
	Tokens   int    `json:"tokens"`   // tenures in the history
	Batches  uint64 `json:"batches"`  // that took effect under them
	Refused  uint64 `json:"refused"`  // commands that the fence refused meanwhile
	// The history has all tenures after this log index.
	From      uint64 `json:"from"`
	Since     string `json:"since"` // start of the first of them, RFC 3339; empty if not known
	EqualFrom uint64 `json:"equal_from"`
	EqualTo   uint64 `json:"equal_to"` // the copies applied the same batches between these indices
	Last      uint64 `json:"last"`     // the highest index that a copy has
	// Retraced counts the log entries that were replayed. Only VerifyData sets it.
	Retraced uint64 `json:"retraced"`
	// Keys and Bytes measure the state that was compared key by key. Only VerifyData sets them.
	Keys       uint64 `json:"keys"`
	Bytes      uint64 `json:"bytes"`
	Violations int    `json:"violations"`
}

// VerifiedRings says which epochs' tables were compared between nodes.
type VerifiedRings struct {
	From uint64 `json:"from"`
	To   uint64 `json:"to"`
}

// Progress receives the progress of a verification: done of total steps, and the current step.
type Progress func(done, total int, what string)
