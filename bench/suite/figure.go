package suite

import "github.com/ringfence/ringfence/bench"

// idleCPUFigure is a name that programs match in the JSON, as does bench.WriteTable.
const idleCPUFigure = "processor of a node with them"

func newFigure(name string, value float64, unit string) bench.Figure {
	return bench.Figure{Name: name, Value: value, Unit: unit}
}

func failedCalls(r *bench.Result) bench.Figure {
	var n int64
	for _, k := range r.Errors {
		n += k
	}
	return newFigure("failed calls", float64(n), "")
}
