package flow

import (
	"context"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/retry"
)

// host is what a run tells its host, and asks it. Package actor/host describes the methods.
type host interface {
	Label(ctx context.Context, name string, failure error)
	Extend(ctx context.Context, d time.Duration)
	GiveWay(ctx context.Context, first bool) (pause time.Duration, yes bool)
	FlowFails(step string, f retry.Failure, stuck bool)
}

func hostOf(s *actor.State) host {
	if h, ok := actor.Pages(s).(host); ok {
		return h
	}
	return otherHost{}
}

// otherHost is the host of another program. Runs work there too, unseen.
type otherHost struct{}

func (otherHost) Label(context.Context, string, error)                {}
func (otherHost) Extend(context.Context, time.Duration)               {}
func (otherHost) GiveWay(context.Context, bool) (time.Duration, bool) { return 0, false }
func (otherHost) FlowFails(string, retry.Failure, bool)               {}
