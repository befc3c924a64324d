package objects

import (
	"encoding/json"
	"slices"
	"strings"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/store/shard"
)

// hiddenResult stands for the result of a step with the option sensitive.
const hiddenResult = `"[sensitive]"`

// hideSensitive replaces the results that a workflow has marked as sensitive. Exports keep them,
// because an imported run needs them to replay.
func hideSensitive(r shard.Reader, id actor.ID, entries []entryJSON) error {
	if !binding.IsWorkflowClass(id.Class) {
		return nil
	}

	prefix := shard.ObjectPrefix(id.Class, id.Key)
	for i, e := range entries {
		number, isResult := strings.CutPrefix(string(e.Key), resultKey)
		if !isResult {
			continue
		}
		step, found, err := r.Get(slices.Concat(prefix, []byte(stepKey+number)))
		if err != nil {
			return err
		}
		if found && isSensitive(step) {
			entries[i].Value = json.RawMessage(hiddenResult)
		}
	}
	return nil
}

// isSensitive reports whether the record of a workflow's step has the option sensitive.
func isSensitive(record []byte) bool {
	var step struct {
		Config struct {
			Given string `json:"given"` // see program.StepConfig
		} `json:"config"`
	}
	var given struct{ Sensitive string }
	return actor.Unmarshal(record, &step) == nil &&
		json.Unmarshal([]byte(step.Config.Given), &given) == nil && given.Sensitive != ""
}
