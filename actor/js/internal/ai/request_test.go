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
