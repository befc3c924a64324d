package binding

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"math"
	"regexp"
	"strconv"
	"strings"
)

// ClassWorkflow is the Go class that serves the classes of all workflows. It has no objects under
// its own name.
const ClassWorkflow = "RingfenceWorkflow"

// WorkflowPrefix begins the class of each workflow. Stored runs have it, so it never changes.
const WorkflowPrefix = "Workflow_"

// Limits of a workflow.
const (
	DefaultWorkflowSteps = 10_000
	MaxWorkflowSteps     = 25_000
)

const maxClassBytes = 64 // actor.MaxClassBytes

var workflowName = regexp.MustCompile(`^[a-zA-Z0-9_][a-zA-Z0-9_-]{0,63}$`)

// IsWorkflowName reports whether Cloudflare allows a name for a workflow.
func IsWorkflowName(name string) bool { return workflowName.MatchString(name) }

// NameWorkflowClass returns the class whose objects are the runs of a workflow. As on Cloudflare,
// only the workflow's name decides, so runs outlast a new class_name and a move to another Worker.
func NameWorkflowClass(name string) string {
	class := WorkflowPrefix + strings.ReplaceAll(name, "-", "_")
	if len(class) > maxClassBytes {
		sum := sha256.Sum256([]byte(class))
		class = class[:maxClassBytes-9] + "_" + hex.EncodeToString(sum[:4])
	}
	return class
}

// IsWorkflowClass reports whether class has the form of NameWorkflowClass. A stored class of
// objects may have that form too.
func IsWorkflowClass(class string) bool { return strings.HasPrefix(class, WorkflowPrefix) }

// DeclaresWorkflow reports whether b binds a workflow whose code is in b's own Worker.
func (b Binding) DeclaresWorkflow() bool { return b.Kind == Workflow && b.Export != "" }

// MapWorkflows returns the classes of the workflows among some bindings, by the workflows' names.
func MapWorkflows(all []Binding) map[string]string {
	classes := map[string]string{}
	for _, b := range all {
		if b.Kind == Workflow {
			classes[b.Target] = NameWorkflowClass(b.Target)
		}
	}
	return classes
}

// WorkflowSettings are the Props of a binding to a workflow. Zero stands for the default.
type WorkflowSettings struct {
	Worker string `json:"script_name,omitempty"` // unless the binding declares the workflow
	Steps  int    `json:"steps,omitempty"`
	Limit  int    `json:"concurrency,omitempty"` // of the runs that work at a time
	Retention
}

// Retention says for how many milliseconds a run is kept after its end.
type Retention struct {
	Success int64 `json:"success_retention,omitempty"` // also after terminate
	Error   int64 `json:"error_retention,omitempty"`
}

// ReadWorkflowSettings returns the zero value if b has no settings.
func (b Binding) ReadWorkflowSettings() (s WorkflowSettings) {
	_ = json.Unmarshal([]byte(b.Props), &s) // Props is empty, or package wrangler has written it
	return s
}

const day = 24 * 60 * 60 * 1000

// LongestDuration keeps the sum of a time and a duration within the range of dates.
const LongestDuration = 100 * 365 * day

var durationUnits = map[string]float64{"": 1, "m": 1, "millisecond": 1, "second": 1000,
	"minute": 60_000, "hour": 3_600_000, "day": day, "week": 7 * day, "month": 30 * day,
	"year": 365.25 * day}

// ParseDuration returns the milliseconds of a text such as "1.5 hours" or "250", from 0 to
// LongestDuration. Cloudflare takes an unknown unit for milliseconds, so "5 mins" is no wait at
// all. Here it is invalid.
func ParseDuration(text string) (ms int64, ok bool) {
	number, unit, _ := strings.Cut(strings.TrimSpace(text), " ")
	n, err := strconv.ParseFloat(number, 64)
	unit = strings.TrimSpace(unit)
	factor := durationUnits[strings.TrimSuffix(unit, "s")]
	if err != nil || math.IsNaN(n) || factor == 0 || unit == "m" || unit == "s" {
		return 0, false
	}
	return int64(math.Ceil(min(max(n*factor, 0), LongestDuration))), true
}
