package ops

import "time"

// Files is what a node knows of the soundness of data directories.
type Files struct {
	Damage *Damage `json:"damage,omitempty"` // of its own
	// Reported is what other nodes have lately told it of theirs. They may be unable to run.
	Reported []Damage `json:"reported,omitempty"`

	Rebuilds     []Rebuild `json:"rebuilds,omitempty"` // within a week, the newest last
	IsRebuilding bool      `json:"rebuilding,omitempty"`
	// LostLog is when a start found that the end of the write-ahead log was lost, within a week.
	LostLog time.Time `json:"lost_log,omitzero"`
	// SavedLog is when it saved the data of a write-ahead log that another program had deleted or
	// changed, within a week.
	SavedLog time.Time `json:"saved_log,omitzero"`

	Scrubbed   time.Time     `json:"scrubbed,omitzero"` // when it has last read all its files
	ScrubEvery time.Duration `json:"scrub_every,omitempty"`
}

// Damage describes a data directory that is damaged, and not rebuilt yet.
type Damage struct {
	Node     string `json:"node" msgpack:"node"`
	Cause    string `json:"cause" msgpack:"cause"`
	Obstacle string `json:"obstacle" msgpack:"obstacle"`
}

// The values of Damage.Obstacle.
const (
	Unconfirmed     = "unconfirmed"       // the damage is recent, and may pass
	NoMemberFile    = "no-member-file"    // the file that a rebuild begins with cannot be read
	SilentPeers     = "silent-peers"      // members that it needs do not answer
	NoSoundMajority = "no-sound-majority" // the other copies are too few
	WornOut         = "worn-out"          // the disk has needed too many rebuilds
)

// Rebuild is the replacement of a damaged database.
type Rebuild struct {
	At     time.Time `json:"at"`
	Cause  string    `json:"cause"`
	Folder string    `json:"folder"` // which has the damaged files for --quarantine
}
