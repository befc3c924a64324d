// Command pairs compares two benchmark commands. It runs them in alternating pairs, and prints the
// second one's figures as ratios of the first one's.
//
//	go run ./bench/pairs 'old/ringfence bench echo' 'new/ringfence bench echo'
package main

import (
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"log"
	"os/exec"
	"slices"
	"sync"
)

// figures are the fields of a bench.Result that are compared.
type figures struct {
	Rate float64 `json:"ops_per_s"`
	P50  float64 `json:"p50_us"`
	CPU  float64 `json:"cpu_us_per_op"`
}

func main() {
	n := flag.Int("n", 10, "number of pairs")
	together := flag.Bool("together", false, "run both commands at once, "+
		"for a machine whose speed changes within seconds; then only the CPU time can be compared")
	flag.Parse()
	log.SetFlags(0)
	if flag.NArg() != 2 || *n < 1 {
		log.Fatal("usage: pairs [-n PAIRS] [-together] 'COMMAND' 'COMMAND'")
	}
	var rate, p50, cpu []float64
	for i := range *n {
		var got [2]figures
		var errs [2]error
		var wg sync.WaitGroup
		for _, side := range []int{i % 2, 1 - i%2} {
			wg.Go(func() { got[side], errs[side] = measure(flag.Arg(side)) })
			if !*together {
				wg.Wait()
			}
		}
		wg.Wait()
		if err := errors.Join(errs[:]...); err != nil {
			log.Fatal(err)
		}
		a, b := got[0], got[1]
		log.Printf("pair %d: %.0f and %.0f ops/s, %.1f and %.1f µs",
			i+1, a.Rate, b.Rate, a.CPU, b.CPU)
		rate = append(rate, b.Rate/a.Rate)
		p50 = append(p50, b.P50/a.P50)
		cpu = append(cpu, b.CPU/a.CPU)
	}
	fmt.Printf("ops/s %s, p50 %s, CPU time %s\n", summary(rate), summary(p50), summary(cpu))
}

// measure runs a command, and returns the figures of its last run.
func measure(command string) (figures, error) {
	out, err := exec.Command("sh", "-c", command+" --json").Output()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		return figures{}, fmt.Errorf("%s: %w: %s", command, err, exit.Stderr)
	}
	var runs []figures
	if err = errors.Join(err, json.Unmarshal(out, &runs)); err != nil || len(runs) == 0 {
		return figures{}, fmt.Errorf("%s printed no runs: %v", command, err)
	}
	return runs[len(runs)-1], nil
}

// summary returns the median, the lowest and the highest of ratios.
func summary(ratios []float64) string {
	slices.Sort(ratios)
	last := len(ratios) - 1
	median := (ratios[last/2] + ratios[(last+1)/2]) / 2
	return fmt.Sprintf("%.3f (%.2f to %.2f)", median, ratios[0], ratios[last])
}
