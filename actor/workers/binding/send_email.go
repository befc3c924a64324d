package binding

// EmailRules is the Props of a send_email binding. Versions store it, so the tags never change.
// A nil list allows all addresses, and an empty one allows none.
type EmailRules struct {
	Destination  string   `json:"destination_address,omitzero"`
	Destinations []string `json:"allowed_destination_addresses,omitzero"`
	Senders      []string `json:"allowed_sender_addresses,omitzero"`
}
