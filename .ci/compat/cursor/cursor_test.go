// Package cursor has jobs for 0.2.0 that send until they are refused, and go on from a cursor.
package cursor

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/actortest"
)

// Their messages fill more than one batch.
const customers = 21_000

type Bill struct {
	Customer int
	Text     []byte
}

type Job struct {
	s      *actor.State
	billed *[customers]atomic.Int32
}

func (j *Job) Start(ctx context.Context, method string) error {
	return j.s.Schedule(ctx, "job", actor.At(time.Now().Add(time.Second)), method, nil)
}

func (j *Job) Bill(_ context.Context, b Bill) error {
	j.billed[b.Customer].Add(1)
	return nil
}

// send sends at most n bills, and stores how far it has come, also after a refusal.
func (j *Job) send(ctx context.Context, n int) (done bool, _ error) {
	at, _, err := actor.Get[int](ctx, j.s.Storage(), "cursor")
	if err != nil {
		return false, err
	}
	for end := min(at+n, customers); at < end; at++ {
		to := actor.ID{Class: "Job", Key: fmt.Sprint(at % 100)}
		if err = j.s.Send(ctx, to, "Bill", Bill{at, make([]byte, 300)}); err != nil {
			break
		}
	}
	return at == customers, errors.Join(err, j.s.Storage().Put(ctx, "cursor", at))
}

// Plain returns the refusal, so that it is retried.
func (j *Job) Plain(ctx context.Context) error {
	_, err := j.send(ctx, customers)
	return err
}

// Small has a transaction for every ten bills.
func (j *Job) Small(ctx context.Context) (err error) {
	for done := false; !done && err == nil; {
		err = j.s.Storage().Transaction(ctx, func(ctx context.Context, _ *actor.Tx) (err error) {
			done, err = j.send(ctx, 10)
			return err
		})
	}
	return err
}

// Whole has one transaction, and schedules the rest.
func (j *Job) Whole(ctx context.Context) error {
	return j.s.Storage().Transaction(ctx, func(ctx context.Context, _ *actor.Tx) error {
		_, err := j.send(ctx, customers)
		if errors.Is(err, actor.ErrOverloaded) {
			return j.Start(ctx, "Whole")
		}
		return err
	})
}

func TestJobWithACursorFinishes(t *testing.T) {
	for _, method := range []string{"Plain", "Small", "Whole"} {
		synctest.Test(t, func(t *testing.T) {
			billed := new([customers]atomic.Int32)
			class := actor.Define("Job", func(_ context.Context, s *actor.State) (*Job, error) {
				return &Job{s, billed}, nil
			})
			job := actortest.New[*Job](t, class, "job",
				actortest.Logger(slog.New(slog.DiscardHandler)))
			if err := job.Call(t.Context(), "Start", method, nil); err != nil {
				t.Fatal(err)
			}
			job.Advance(time.Minute)
			for i := range billed {
				if n := billed[i].Load(); n != 1 {
					t.Fatalf("%s: customer %d was billed %d times", method, i, n)
				}
			}
		})
	}
}
