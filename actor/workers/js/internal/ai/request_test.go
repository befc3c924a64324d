package ai

import (
	"encoding/json"
	"maps"
	"slices"
	"testing"
)

func TestOnlyKnownInputsReachTheServer(t *testing.T) {
	var inputs object
	err := json.Unmarshal([]byte(`{"prompt": "hi", "temperature": 0, "Model": "dear",
		"fallbacks": ["dear"], "api_base": "http://other.test"}`), &inputs)
	if err != nil {
		t.Fatal(err)
	}

	task, err := convertInputs(inputs, "cheap")
	want := []string{"messages", "model", "stream", "temperature"}
	if got := slices.Sorted(maps.Keys(task.body)); err != nil || !slices.Equal(got, want) {
		t.Errorf("the server gets %v: %v", got, err)
	}
}

func TestInputsThatChangeTheAnswerAreNotDropped(t *testing.T) {
	for input, want := range map[string]string{
		`"function_call": "none"`:       `"none"`,
		`"function_call": {"name":"f"}`: `{"function":{"name":"f"},"type":"function"}`,
		`"web_search_options": {}`:      "refused",
	} {
		var inputs object
		text := `{"prompt": "hi", "functions": [{"name": "f"}], ` + input + `}`
		if err := json.Unmarshal([]byte(text), &inputs); err != nil {
			t.Fatal(err)
		}

		got := "refused"
		if task, err := convertInputs(inputs, "model"); err == nil {
			got = string(task.body["tool_choice"])
		}
		if got != want {
			t.Errorf("%s: got %s, want %s", input, got, want)
		}
	}
}
