package flow

import (
	"context"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/retry"
	"github.com/ringfence/ringfence/actor/internal/seam"
	"github.com/ringfence/ringfence/actor/tracing"
)

func hostOf(s *actor.State) seam.Flow {
	if h, ok := actor.Pages(s).(seam.Flow); ok {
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
func (otherHost) Moving() <-chan struct{}                             { return nil }
func (otherHost) Run() seam.Run                                       { return otherHost{} }
func (otherHost) RaiseVersion(context.Context) error                  { return nil }
func (otherHost) JSONArgument(context.Context) []byte                 { return nil }
func (otherHost) JoinTrace(context.Context, *tracing.Context)         {}
func (otherHost) IsHeld() bool                                        { return false }
func (otherHost) MessageError(string) string                          { return "" }
func (otherHost) RequestPlace() seam.Place                            { return otherHost{} }
func (otherHost) Decided() <-chan struct{}                            { return nil }
func (otherHost) IsGranted() bool                                     { return true }
func (otherHost) Release()                                            {}
func (otherHost) IsSending(string) (bool, error)                      { return true, nil }
func (otherHost) CountStart()                                         {}
func (otherHost) CountEnd(_, _ bool)                                  {}
