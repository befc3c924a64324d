package nemesis

import (
	"math"
	"strings"
	"time"

	"github.com/anishathalye/porcupine"
)

// sampled is one call of a register or a queue.
type sampled struct {
	Write      bool   // put or push; otherwise get or pop
	Value      string // no two writes have the same
	Found      bool   // for get and pop: Value was there
	Start, End time.Duration
	Caller     int
	Unsure     bool // it may have run
}

// searchOrder looks for a legal order of the calls of one object. The last calls show what is left
// in it. It first uses what is known of calls that may have run, because each of them that stays
// open can double the search.
func searchOrder(model porcupine.Model, ops []sampled, limit time.Duration) porcupine.CheckResult {
	seen := map[string]time.Duration{} // when an answer first showed a value
	for _, o := range ops {
		if at, ok := seen[o.Value]; !o.Write && o.Found && !o.Unsure && (!ok || o.End < at) {
			seen[o.Value] = o.End
		}
	}
	lost := false // a pushed message was taken by a call of unknown outcome
	for _, o := range ops {
		if _, ok := seen[o.Value]; o.Write && !o.Unsure && !ok {
			lost = true
		}
	}
	var history []porcupine.Operation
	for _, o := range ops {
		end := int64(o.End)
		if at, ok := seen[o.Value]; o.Unsure && o.Write && ok {
			end = int64(at) // it ran before its value was seen
		} else if o.Unsure {
			if takes := model.Init() == queueState(""); !takes || !lost {
				// Its effect was never seen. So it did nothing, or a push and a pop of the same
				// message were both unseen.
				continue
			}
			end = math.MaxInt64
		}
		history = append(
			history,
			porcupine.Operation{ClientId: len(history), Input: o, Output: o, Call: int64(o.Start),
				Return: end},
		)
	}
	return porcupine.CheckOperationsTimeout(model, history, limit)
}

// registerModel is the model of a register.
var registerModel = porcupine.Model{
	Init: func() any { return "" },
	Step: func(state, input, _ any) (bool, any) {
		o := input.(sampled)
		if o.Write {
			return true, o.Value
		}
		return o.Found == (state != "") && (!o.Found || o.Value == state), state
	},
}

// queueState has the messages, one per line.
type queueState string

var queueModel = porcupine.Model{
	Init: func() any { return queueState("") },
	Step: func(state, input, _ any) (bool, any) {
		o, s := input.(sampled), state.(queueState)
		if o.Write {
			return true, s + queueState(o.Value) + "\n"
		}
		head, rest, some := strings.Cut(string(s), "\n")
		if o.Unsure {
			return true, queueState(rest)
		}
		return o.Found == some && (!o.Found || o.Value == head), queueState(rest)
	},
}
