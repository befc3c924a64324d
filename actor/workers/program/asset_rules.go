package program

// AssetRules are the valid rules of the files _redirects and _headers. A version stores them as
// JSON. Patterns and targets are percent-encoded. In a pattern, * matches any text, which becomes
// :splat, and :NAME matches within a segment of the path or a label of the host.
type AssetRules struct {
	Redirects []Redirect   `json:"redirects,omitempty"` // the first match applies
	Headers   []HeaderRule `json:"headers,omitempty"`   // all matches apply, in order
}

// Redirect is a line of _redirects.
type Redirect struct {
	From   string `json:"from"` // a pattern of paths
	To     string `json:"to"`
	Status int    `json:"status"` // 200 serves To in place of From
}

// HeaderRule is a block of _headers.
type HeaderRule struct {
	Pattern string            `json:"pattern"` // of paths, or of URLs that begin with https://
	Unset   []string          `json:"unset,omitempty"`
	Set     map[string]string `json:"set,omitempty"`
}
