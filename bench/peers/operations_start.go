package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/node/deploy"
)

// measureStart returns the milliseconds of CPU time that a new Worker with size bytes of code takes
// until its first answer.
func (s *engineServer) measureStart(ctx context.Context, size int,
	check func(answer string) error) (float64, error) {
	ctx, cancel := context.WithTimeout(ctx, startTime)
	defer cancel()
	s.starts++
	u := makeUpload(fmt.Sprint("start", s.starts), size)

	if s.node == nil { // workerd cannot load a Worker later
		empty, errEmpty := s.startProcess(ctx, makeUpload("empty", 0),
			func(string) error { return nil })
		full, err := s.startProcess(ctx, u, check)
		return 1000 * (full - empty).Seconds(), errors.Join(errEmpty, err)
	}

	defer func(host string) { s.host = host }(s.host)
	before, err := s.cpu()
	if err != nil {
		return 0, err
	}
	if err := s.deploy(ctx, u); err != nil {
		return 0, err
	}
	after, err := s.askAndReadCPU(ctx, check)
	return 1000 * (after - before).Seconds(), err
}

// startProcess returns the CPU time of a new workerd.
func (s *engineServer) startProcess(ctx context.Context, u deploy.Upload,
	check func(answer string) error) (time.Duration, error) {
	other, err := project{}.serve(ctx, s.env, onWorkerd, u)
	if err != nil {
		return 0, err
	}
	defer other.close()
	return other.askAndReadCPU(ctx, check)
}

func (s *engineServer) askAndReadCPU(ctx context.Context,
	check func(answer string) error) (time.Duration, error) {
	answer, err := s.call(ctx, "probe", "echo", nil)
	if err != nil {
		return 0, err
	}
	used, err := s.cpu()
	return used, errors.Join(err, check(string(answer)))
}

// makeUpload returns a Worker with many functions, of which it calls one. Its name is in the code,
// so that no cache has seen that.
func makeUpload(name string, size int) deploy.Upload {
	code := fmt.Appendf(nil, "const name = %q, all = []\n", name)
	for i := 0; i == 0 || len(code) < size; i++ {
		code = fmt.Appendf(code, "all.push(function f%[1]d(rows) { let sum = %[1]d; "+
			"for (const { count, price } of rows) { if (count > 0) sum += count * price } "+
			"return { sum, text: `total %[1]d: ${sum.toFixed(2)}` } })\n", i)
	}
	code = append(code, "export default { fetch: () => Response.json(all.at(-1)([])) }\n"...)
	return deploy.Upload{Worker: name, Code: code,
		Exports: program.Exports{Handlers: []string{"fetch"}}}
}
