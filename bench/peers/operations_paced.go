package main

import (
	"context"
	"fmt"
	"strings"
	"time"
)

// paced has one server's figures for single requests. A node has then replaced the child that the
// previous load has taken, so the time is that of a load with a ready child.
type paced struct {
	Server string  `json:"server"`
	Millis float64 `json:"ms"`                  // the median, with HTTP
	Child  float64 `json:"child_mib,omitempty"` // the private memory of an idle child
}

const pacedRequests = 21

func (c computation) measurePaced(ctx context.Context, servers []*engineServer) ([]paced, error) {
	var all []paced
	for _, s := range servers {
		var times []float64
		for range pacedRequests {
			if err := s.awaitIdle(); err != nil {
				return nil, err
			}
			start := time.Now()
			if err := c.request(ctx, s, 0, func(string) error { return nil }); err != nil {
				return nil, fmt.Errorf("on %v: %w", s, err)
			}
			times = append(times, 1000*time.Since(start).Seconds())
		}

		if err := s.awaitIdle(); err != nil {
			return nil, err
		}
		child, err := readSmallestChild(s.processes[0].cmd.Process.Pid)
		if err != nil {
			return nil, err
		}
		all = append(all, paced{s.String(), findMedian(times), float64(child) / (1 << 20)})
	}
	return all, nil
}

// awaitIdle waits until the server and its children use less than a tenth of a core.
func (s *engineServer) awaitIdle() error {
	const period, tries = 100 * time.Millisecond, 100
	for range tries {
		before, err := s.cpu()
		if err != nil {
			return err
		}
		time.Sleep(period)
		if after, err := s.cpu(); err != nil || after-before < period/10 {
			return err
		}
	}
	return fmt.Errorf("%v is still busy after %v", s, tries*period)
}

func (r operation) pacedNote() string {
	if len(r.Paced) == 0 {
		return ""
	}
	var figures []string
	for _, p := range r.Paced {
		text := p.Server + " " + number(p.Millis)
		if p.Child > 0 {
			text += " (an idle child has " + number(p.Child) + " MiB of private memory)"
		}
		figures = append(figures, text)
	}
	return fmt.Sprintf("ms for one %s on an idle server, with HTTP: %s\n", r.Name,
		strings.Join(figures, ", "))
}
