package editor

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/ringfence/ringfence/actor/workers/traffic"
	"github.com/ringfence/ringfence/node/internal/day"
)

// DayRequest asks for the events of one Worker in steps of five minutes. Those of all Workers, and
// those of a week, come in steps of an hour.
type DayRequest struct {
	Worker string `json:"worker"`
	Period string `json:"period"` // hour, day or week; empty: day
}

var periods = map[string]int64{"hour": day.HourSlots, "day": day.Slots, "week": day.WeekSlots}

func (r *DayRequest) query(now time.Time) (day.Query, error) {
	length, ok := periods[cmp.Or(r.Period, "day")]
	if !ok {
		return day.Query{}, fmt.Errorf("cannot show the period %.20q: want hour, day or week",
			r.Period)
	}

	q := day.Query{Worker: r.Worker, Step: 1, Length: length}
	end := day.SlotAt(now) + 1
	if r.Worker == "" || length > day.Slots {
		q.Step = day.HourSlots
	}
	if length > day.Slots { // a week is kept in whole hours
		end += (day.HourSlots - end%day.HourSlots) % day.HourSlots
	}
	q.From = end - length
	return q, nil
}

// Day has the events of all nodes and gateways. The last step is still in progress.
type Day struct {
	From    int64       `json:"from"` // Unix milliseconds
	Step    int64       `json:"step_ms"`
	Length  int64       `json:"length_ms"`
	Workers []WorkerDay `json:"workers"` // that had events
	Silent  []string    `json:"silent"`  // the members whose share is missing
}

// WorkerDay is day.Events over time.
type WorkerDay struct {
	Worker   string `json:"worker"`
	Requests Series `json:"requests"`
	Others   Series `json:"others"`

	Statuses traffic.Statuses `json:"statuses,omitempty"` // of the whole period
}

// Series has the figures of the whole period, and of each step with events.
type Series struct {
	Total Figures `json:"total"`
	Steps []Step  `json:"steps"`
}

// Step is a part of a Series.
type Step struct {
	At int64 `json:"at"` // its beginning, in Unix milliseconds
	Figures
}

// Day returns the requests, errors and latency of the period that ends now.
func (e *Editor) Day(ctx context.Context, r *DayRequest) (*Day, error) {
	q, err := r.query(time.Now())
	if err != nil {
		return nil, err
	}
	sum, err := day.Read(ctx, e.cluster, q)
	if err != nil {
		return nil, err
	}

	slot := day.SlotTime.Milliseconds()
	d := &Day{q.From * slot, q.Step * slot, q.Length * slot, []WorkerDay{},
		append([]string{}, sum.Silent...)}
	var total day.Events
	for i, row := range sum.Rows {
		if i == 0 || row.Worker != sum.Rows[i-1].Worker {
			total = day.Events{}
			d.Workers = append(d.Workers,
				WorkerDay{row.Worker, Series{Steps: []Step{}}, Series{Steps: []Step{}}, nil})
		}
		total.Add(&row.Events)
		w, at := &d.Workers[len(d.Workers)-1], d.From+row.Step*d.Step
		w.Requests.add(Step{at, newFigures(&row.Events.Requests)}, newFigures(&total.Requests))
		w.Others.add(Step{at, newFigures(&row.Events.Others)}, newFigures(&total.Others))
		w.Statuses = total.Statuses
	}
	return d, nil
}

func (s *Series) add(step Step, total Figures) {
	s.Total = total
	if step.Requests > 0 {
		s.Steps = append(s.Steps, step)
	}
}

// Visits are the latest requests of a Worker.
type Visits struct {
	Requests []traffic.Visit `json:"requests"` // the newest first
	Silent   []string        `json:"silent"`
}

// Visits returns the latest requests of a Worker, at all nodes and gateways.
func (e *Editor) Visits(ctx context.Context, worker string) (*Visits, error) {
	sum, err := day.ReadLatest(ctx, e.cluster, worker)
	if err != nil {
		return nil, err
	}
	return &Visits{append([]traffic.Visit{}, sum.Visits...), append([]string{}, sum.Silent...)}, nil
}
