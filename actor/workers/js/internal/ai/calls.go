package ai

import "encoding/json"

// numbering gives each tool call of a stream its own index. Readers join the pieces of a call by
// that, but Ollama may send 0 for all calls and other servers none, which makes one garbled call.
type numbering struct {
	latest map[int]call // by the server's index
	count  int
}

type call struct {
	id    string
	index int
}

// repairEvent returns an event in OpenAI's format with the pieces of its first choice repaired.
func (n *numbering) repairEvent(data []byte, c *completion) []byte {
	var event, delta object
	var choices []object
	if len(c.Choices) == 0 || len(c.Choices[0].Delta.ToolCalls) == 0 ||
		json.Unmarshal(data, &event) != nil || json.Unmarshal(event["choices"], &choices) != nil ||
		len(choices) == 0 || json.Unmarshal(choices[0]["delta"], &delta) != nil || delta == nil {
		return data
	}
	pieces := []json.RawMessage{}
	for _, piece := range c.Choices[0].Delta.ToolCalls {
		if piece = n.repairPiece(piece); piece != nil {
			pieces = append(pieces, piece)
		}
	}
	c.Choices[0].Delta.ToolCalls = pieces
	delta.set("tool_calls", pieces)
	choices[0].set("delta", delta)
	event.set("choices", choices)
	data, _ = json.Marshal(event) // it was JSON
	return data
}

// repairPiece returns nil for a piece that adds nothing. In Cloudflare's streams such a piece ends
// the call, so libraries would run the tool without the rest of its arguments.
func (n *numbering) repairPiece(text json.RawMessage) json.RawMessage {
	var all object
	var p struct {
		Index    int
		ID       string
		Function struct {
			Name      string
			Arguments any
		}
	}
	if json.Unmarshal(text, &p) != nil || json.Unmarshal(text, &all) != nil {
		return text
	}
	f := p.Function
	if p.ID == "" && f.Name == "" && (f.Arguments == nil || f.Arguments == "") {
		return nil
	}
	c, known := n.latest[p.Index]
	if !known || f.Name != "" && p.ID != "" && p.ID != c.id {
		if n.latest == nil {
			n.latest = map[int]call{}
		}
		c = call{p.ID, n.count}
		n.latest[p.Index] = c
		n.count++
	}
	all.set("index", c.index)
	text, _ = json.Marshal(all) // it was JSON
	return text
}
