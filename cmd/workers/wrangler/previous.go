package wrangler

import "encoding/json"

// encode returns c as the Options of deploy.Sources. Without all_modules, a node of 0.7.0 would
// bundle an edit of the version as if the runtime lacked most of Node's modules.
func (c *codeOptions) encode() ([]byte, error) {
	return json.Marshal(struct {
		*codeOptions
		AllModules bool `json:"all_modules"`
	}{c, true})
}
