package ai

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
)

// joinCalls puts the tool calls of a stream together as workers-ai-provider does: by their index,
// and with an empty piece as the end of a call.
func joinCalls(stream string) (calls []string) {
	ended := map[int]bool{}
	for line := range strings.Lines(stream) {
		var event struct {
			completion
			ToolCalls []json.RawMessage `json:"tool_calls"`
		}
		if json.Unmarshal([]byte(strings.TrimPrefix(line, "data:")), &event) != nil {
			continue
		}
		for _, choice := range event.Choices {
			event.ToolCalls = append(event.ToolCalls, choice.Delta.ToolCalls...)
		}
		for _, text := range event.ToolCalls {
			var piece struct {
				Index    int
				ID       string
				Function struct{ Name, Arguments string }
			}
			_ = json.Unmarshal(text, &piece) // a bad piece shows in the result
			switch f := piece.Function; {
			case piece.ID+f.Name+f.Arguments == "":
				ended[piece.Index] = true
			case piece.Index >= len(calls):
				calls = append(calls, f.Name+f.Arguments)
			case !ended[piece.Index]:
				calls[piece.Index] += f.Arguments
			}
		}
	}
	return calls
}

func TestStreamedToolCallsStayApart(t *testing.T) {
	for name, pieces := range map[string][]string{
		"OpenAI's": {`{"index":0,"id":"1","function":{"name":"a","arguments":""}}`,
			`{"index":1,"id":"2","function":{"name":"b","arguments":"["}}`,
			`{"index":0,"function":{"arguments":"[1]"}}`,
			`{"index":1,"function":{"arguments":"2]"}}`},
		"one index for all": {`{"index":0,"id":"1","function":{"name":"a","arguments":"[1]"}}`,
			`{"index":0,"id":"2","function":{"name":"b","arguments":"["}}`,
			`{"index":0,"id":"2","function":{"arguments":"2]"}}`},
		"no index": {`{"id":"1","function":{"name":"a","arguments":"[1]"}},` +
			`{"id":"2","function":{"name":"b","arguments":"[2]"}}`},
		"an ID for each piece": {`{"index":0,"id":"1","function":{"name":"a","arguments":"["}}`,
			`{"index":0,"id":"2","function":{"arguments":"1]"}}`,
			`{"index":1,"id":"3","function":{"name":"b","arguments":"[2]"}}`},
		"an empty piece": {`{"index":0,"id":"1","function":{"name":"a"}}`,
			`{"index":0,"function":{"arguments":""}}`, `{"index":0,"function":{"arguments":"[1]"}}`,
			`{"index":1,"id":"2","function":{"name":"b","arguments":"[2]"}}`},
	} {
		body := ""
		for _, piece := range pieces {
			body += `data: {"choices":[{"delta":{"tool_calls":[` + piece + "]}}]}\n\n"
		}
		for _, keepsFormat := range []bool{false, true} {
			out, err := readStream(body+"data: [DONE]\n\n", keepsFormat)
			if got := joinCalls(out); err != nil || !slices.Equal(got, []string{"a[1]", "b[2]"}) {
				t.Errorf("%s, keepsFormat %t: got %q and %v", name, keepsFormat, got, err)
			}
		}
	}
}
