package ops

// This file has what only nodes of 0.7.0 need in a request.

// withAllFields returns the body of an export's request. Without "causes" and "held_copies", 0.7.0
// would leave "cause" and "copy_since" out of its lines.
func withAllFields(q ExportRequest) any {
	return struct {
		ExportRequest
		Causes     bool `json:"causes"`
		HeldCopies bool `json:"held_copies"`
	}{q, true, true}
}

// momentBody is the body of the request "moment". Without it, 0.7.0 would leave the cluster out of
// the bookmark.
const momentBody = true

// previousCursor returns the head page to the node of 0.7.0 that has put it into a DatabaseCursor.
// Without it, that node would begin the database again with each request.
type previousCursor struct {
	Head []byte `json:"head,omitempty"`
}
