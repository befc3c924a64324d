package ai

import (
	"cmp"
	"encoding/json"
	"errors"
	"slices"
	"strings"
)

// completion is a chat's response, or one event of its stream.
type completion struct {
	Choices []struct {
		Message      message `json:"message"`
		Delta        message `json:"delta"`
		FinishReason string  `json:"finish_reason"`
	} `json:"choices"`
	Usage json.RawMessage `json:"usage"`
}

type message struct {
	Content   string            `json:"content"`
	Reasoning string            `json:"reasoning"`
	Thoughts  string            `json:"reasoning_content"` // other servers' name for Reasoning
	ToolCalls []json.RawMessage `json:"tool_calls"`
}

var errFormat = errors.New("the server's response does not have OpenAI's format; check that " +
	"--ai-server ends with the API's path, such as /v1")

// convertResponse returns the result of a run without a stream.
func (t *task) convertResponse(body []byte) (object, error) {
	if t.path == pathEmbeddings {
		return convertEmbeddings(body)
	}
	var c completion
	var out object
	if json.Unmarshal(body, &c) != nil || json.Unmarshal(body, &out) != nil || len(c.Choices) == 0 {
		return nil, errFormat
	} else if t.keepsFormat {
		return out, nil
	}
	m := c.Choices[0].Message
	out.set("response", m.Content)
	if t.wantsJSON && json.Valid([]byte(m.Content)) {
		out["response"] = []byte(m.Content)
	}
	calls := []object{}
	for _, text := range m.ToolCalls {
		var call struct {
			ID       string
			Function struct {
				Name      string
				Arguments json.RawMessage
			}
		}
		if json.Unmarshal(text, &call) != nil {
			return nil, errFormat
		}
		flat := object{"arguments": parseArguments(call.Function.Arguments)}
		flat.set("id", call.ID)
		flat.set("name", call.Function.Name)
		calls = append(calls, flat)
	}
	out.set("tool_calls", calls)
	return out, nil
}

// parseArguments returns a tool's arguments as a value. A model may produce text that is no JSON,
// which then stays a string.
func parseArguments(given json.RawMessage) json.RawMessage {
	var text string
	switch err := json.Unmarshal(given, &text); {
	case len(given) == 0, err == nil && strings.TrimSpace(text) == "":
		return []byte("{}")
	case err == nil && json.Valid([]byte(text)):
		return []byte(text)
	}
	return given
}

func convertEmbeddings(body []byte) (object, error) {
	type item struct {
		Index     int
		Embedding []float32
	}
	var r struct {
		Data  []item
		Usage json.RawMessage
	}
	if json.Unmarshal(body, &r) != nil || r.Data == nil {
		return nil, errFormat
	}
	slices.SortStableFunc(r.Data, func(a, b item) int { return a.Index - b.Index })
	vectors, width := [][]float32{}, 0
	for _, item := range r.Data {
		vectors, width = append(vectors, item.Embedding), len(item.Embedding)
	}
	out := object{}
	out.set("shape", []int{len(vectors), width})
	out.set("data", vectors)
	if r.Usage != nil {
		out["usage"] = r.Usage
	}
	return out, nil
}

// convertEvent returns an event of a stream in Cloudflare's format. It must not have the text in
// both formats, because libraries that read both would repeat it.
func convertEvent(c *completion) object {
	out := object{"response": []byte(`""`)}
	if len(c.Usage) > 0 && string(c.Usage) != "null" {
		out["usage"] = c.Usage
	}
	if len(c.Choices) == 0 {
		return out
	}
	choice := c.Choices[0]
	out.set("response", choice.Delta.Content)
	if len(choice.Delta.ToolCalls) > 0 {
		out.set("tool_calls", choice.Delta.ToolCalls)
	}
	if choice.FinishReason != "" {
		out.set("finish_reason", choice.FinishReason)
	}
	if thoughts := cmp.Or(choice.Delta.Thoughts, choice.Delta.Reasoning); thoughts != "" {
		delta := map[string]string{"reasoning_content": thoughts}
		out.set("choices", []map[string]any{{"delta": delta}})
	}
	return out
}

// readError returns the message of a server's error in JSON, or "" if it is none.
func readError(body []byte) string {
	var r struct {
		Error  json.RawMessage
		Object string
	}
	if json.Unmarshal(body, &r) != nil {
		return ""
	} else if r.Object == "error" && r.Error == nil { // vLLM may not wrap it
		r.Error = body
	} else if !(object{"": r.Error}).has("") {
		return ""
	}
	var inner struct{ Message string }
	if json.Unmarshal(r.Error, &inner) != nil {
		_ = json.Unmarshal(r.Error, &inner.Message) // if it is no string either, it is quoted
	}
	return cmp.Or(inner.Message, string(r.Error))
}
