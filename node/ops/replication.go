package ops

import "time"

// Replication is what a node has seen of its replicas over time.
type Replication struct {
	Outages []Outage `json:"outages,omitempty"`
	// LeadsSystem says that the node owns the system shard.
	LeadsSystem bool `json:"leads_system,omitempty"`
	// Unready says why the node has not become ready since its start, if so.
	Unready string `json:"unready,omitempty"`
	// Stuck is how long none of the node's replicas has run. If it is set, no other field is.
	Stuck time.Duration `json:"stuck_ns,omitempty"`

	// Change says what an unfinished change of members or replicas waits for.
	Change string `json:"change,omitempty"`
	// RingAge is the time since the ring's members or replicas have changed, or the node's start.
	RingAge time.Duration `json:"ring_age_ns,omitempty"`
	// SinceFill is the time since a replica that this node fills has advanced; 0 if none ever has.
	SinceFill time.Duration `json:"since_fill_ns,omitempty"`
}

// Outage is how long a group has taken no writes, or one of its voters has not followed. Failures
// in close succession are added up.
type Outage struct {
	Group  string        `json:"group"`            // shard-N or system
	Voter  string        `json:"voter,omitempty"`  // its node; "" if the whole group fails
	Silent bool          `json:"silent,omitempty"` // the voter does not answer its leader
	Behind bool          `json:"behind,omitempty"` // the voter lacks entries, and gets none
	Leads  bool          `json:"leads,omitempty"`  // the reporting node leads the group
	For    time.Duration `json:"for_ns"`
}
