package editor

import (
	"context"
	"time"

	"github.com/ringfence/ringfence/node/internal/day"
)

// DayRequest asks for the last 24 hours of one Worker in steps of five minutes, or for those of all
// in steps of an hour.
type DayRequest struct {
	Worker string `json:"worker"`
}

// Day has the events of all nodes and gateways. The last step is still in progress.
type Day struct {
	From    int64       `json:"from"` // Unix milliseconds
	Step    int64       `json:"step_ms"`
	Workers []WorkerDay `json:"workers"` // that had events
	Silent  []string    `json:"silent"`  // the members whose share is missing
}

// WorkerDay is day.Events over time.
type WorkerDay struct {
	Worker   string `json:"worker"`
	Requests Series `json:"requests"`
	Others   Series `json:"others"`
}

// Series has the figures of the whole day, and of each step with events.
type Series struct {
	Total Figures `json:"total"`
	Steps []Step  `json:"steps"`
}

// Step is a part of a Series.
type Step struct {
	At int64 `json:"at"` // its beginning, in Unix milliseconds
	Figures
}

// Day returns the requests, errors and latency of the last 24 hours.
func (e *Editor) Day(ctx context.Context, r *DayRequest) (*Day, error) {
	q := day.Query{Worker: r.Worker, From: day.SlotAt(time.Now()) - day.Slots + 1, Step: 1}
	if r.Worker == "" {
		q.Step = int64(time.Hour / day.SlotTime)
	}
	sum, err := day.Read(ctx, e.cluster, q)
	if err != nil {
		return nil, err
	}
	slot := day.SlotTime.Milliseconds()
	d := &Day{q.From * slot, q.Step * slot, []WorkerDay{}, append([]string{}, sum.Silent...)}
	var total day.Events
	for i, row := range sum.Rows {
		if i == 0 || row.Worker != sum.Rows[i-1].Worker {
			total = day.Events{}
			d.Workers = append(d.Workers,
				WorkerDay{row.Worker, Series{Steps: []Step{}}, Series{Steps: []Step{}}})
		}
		total.Add(&row.Events)
		w, at := &d.Workers[len(d.Workers)-1], d.From+row.Step*d.Step
		w.Requests.add(Step{at, newFigures(&row.Events.Requests)}, newFigures(&total.Requests))
		w.Others.add(Step{at, newFigures(&row.Events.Others)}, newFigures(&total.Others))
	}
	return d, nil
}

func (s *Series) add(step Step, total Figures) {
	s.Total = total
	if step.Requests > 0 {
		s.Steps = append(s.Steps, step)
	}
}
