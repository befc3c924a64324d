// Command jobs runs jobs at a given time, each at least once, even if the process that accepted
// them is gone. A queue is an object with a schedule for each job. When one is due, a message
// starts a flow. That retries the work, so a slow or failing job holds up no other, and reports
// back.
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"os"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/flow"
	"github.com/ringfence/ringfence/node"
	"github.com/ringfence/ringfence/transport/client"
)

// Job is something to do.
type Job struct {
	Name  string
	At    time.Time
	Queue string // set by the queue
}

// Report is how a job has ended.
type Report struct{ Name, Outcome string }

// Queue is the class that accepts jobs. It stores their outcomes under done/NAME.
type Queue struct{ s *actor.State }

func NewQueue(_ context.Context, s *actor.State) (*Queue, error) { return &Queue{s}, nil }

// Add schedules a job. It replaces one of the same name that has not begun.
func (q *Queue) Add(ctx context.Context, j Job) error {
	j.Queue = q.s.ID().Key
	return q.s.Schedule(ctx, j.Name, actor.At(j.At), "Begin", j)
}

// Begin hands a job to its flow. The message and the end of the schedule are one batch, so the job
// is neither lost nor begun twice. The key has the time, because a run starts only once.
func (q *Queue) Begin(ctx context.Context, j Job) error {
	key := fmt.Sprintf("%s/%s/%d", j.Queue, j.Name, j.At.UnixMilli())
	return q.s.Send(ctx, actor.ID{Class: "Job", Key: key}, "Start", j)
}

// Finish stores the outcome of a job.
func (q *Queue) Finish(ctx context.Context, r Report) error {
	return q.s.Storage().Put(ctx, "done/"+r.Name, r.Outcome)
}

// Done returns the outcome of a job, or "" if there is none yet.
func (q *Queue) Done(ctx context.Context, name string) (string, error) {
	s, _, err := actor.Get[string](ctx, q.s.Storage(), "done/"+name)
	return s, err
}

// worker does the work of a job, for example by a request to another system.
type worker func(ctx context.Context, name string) error

// job is the flow. It tries three times.
func (work worker) job(f *flow.Flow, j Job) error {
	report := Report{j.Name, "done"}
	err := f.Do("work", func(ctx context.Context) error { return work(ctx, j.Name) }, flow.Tries(3))
	if errors.Is(err, flow.ErrSuspended) {
		return err
	} else if err != nil {
		report.Outcome = err.Error()
	}
	return f.Call("report", actor.ID{Class: "Queue", Key: j.Queue}, "Finish", report, nil)
}

func classes(work worker) []actor.Class {
	return []actor.Class{
		actor.Define("Queue", NewQueue, actor.Atomic(), actor.Internal("Begin", "Finish")),
		flow.Define("Job", 1, work.job, actor.Internal())}
}

// pretend is the worker of the demonstration.
func pretend(_ context.Context, name string) error {
	if name == "hopeless" {
		return errors.New("the printer is on fire")
	}
	return nil
}

func main() {
	dir, err := os.MkdirTemp("", "jobs")
	if err == nil {
		defer os.RemoveAll(dir)
		err = run(context.Background(), dir, os.Stdout)
	}
	if err != nil {
		log.Fatal(err)
	}
}

// run gives jobs to a node and stops it. A new node then runs them.
func run(ctx context.Context, dir string, out io.Writer) error {
	now := time.Now()
	jobs := []Job{{Name: "mail", At: now}, {Name: "report", At: now.Add(2 * time.Second)},
		{Name: "hopeless", At: now.Add(time.Second)}}
	err := with(ctx, dir, func(q actor.Ref) (err error) {
		for _, j := range jobs {
			err = errors.Join(err, q.Call(ctx, "Add", j, nil))
		}
		return err
	})
	if err != nil {
		return err
	}
	return with(ctx, dir, func(q actor.Ref) error {
		for _, j := range jobs {
			done, err := "", error(nil)
			for ; done == "" && err == nil; time.Sleep(20 * time.Millisecond) {
				done, err = actor.Call[string](ctx, q, "Done", j.Name)
			}
			if err != nil {
				return err
			}
			fmt.Fprintf(out, "%s: %s\n", j.Name, done)
		}
		return nil
	})
}

func with(ctx context.Context, dir string, fn func(q actor.Ref) error) error {
	cfg := node.Config{Data: dir, Listen: "127.0.0.1:0"}
	return node.With(ctx, cfg, classes(pretend), func(_ context.Context, c *client.Client) error {
		return fn(c.Object("Queue", "nightly"))
	})
}
