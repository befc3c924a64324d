package admin

import "github.com/ringfence/ringfence/node/ops"

// This file has what only commands of 0.7.0 need in a response.

// withAbilities returns the body of a checkup. Without "can_hold", 0.7.0 would refuse
// `import --hold` and `schedule run`, and bundle Workers for early nodes. Without "can_run_alarm",
// it would refuse to run an alarm.
func withAbilities(c ops.Checkup) any {
	return struct {
		ops.Checkup
		CanHold     bool `json:"can_hold"`
		CanRunAlarm bool `json:"can_run_alarm"`
	}{c, true, true}
}
