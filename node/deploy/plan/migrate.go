package plan

// Migration is an entry of `migrations` in a Wrangler file.
type Migration struct {
	Tag         string            `json:"tag"`
	New         []string          `json:"new,omitempty"`     // new_classes and new_sqlite_classes
	Renamed     map[string]string `json:"renamed,omitempty"` // the new name by the old one
	Deleted     []string          `json:"deleted,omitempty"`
	Transferred []string          `json:"transferred,omitempty"` // the classes that would receive
}

// Declared is an entry of `exports` in a Wrangler file, of the type durable-object.
type Declared struct {
	// State is empty, created, deleted, renamed, transferred or expecting-transfer.
	State     string `json:"state,omitempty"`
	RenamedTo string `json:"renamed_to,omitempty"`
}
