package flow

import (
	"context"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/retry"
	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/actor/internal/seam"
	"github.com/ringfence/ringfence/actor/tracing"
)

func hostOf(s *actor.State) seam.Flow { return hosting.Pages(s).(seam.Flow) }

// noHost is the host of a replay, which must leave no trace.
type noHost struct{}

func (noHost) Label(context.Context, string, error)                {}
func (noHost) Extend(context.Context, time.Duration)               {}
func (noHost) GiveWay(context.Context, bool) (time.Duration, bool) { return 0, false }
func (noHost) FlowFails(string, retry.Failure, bool)               {}
func (noHost) Moving() <-chan struct{}                             { return nil }
func (noHost) Run() seam.Run                                       { return noHost{} }
func (noHost) RaiseVersion(context.Context) error                  { return nil }
func (noHost) JSONArgument(context.Context) []byte                 { return nil }
func (noHost) JoinTrace(context.Context, *tracing.Context)         {}
func (noHost) IsHeld() bool                                        { return false }
func (noHost) MessageError(string) string                          { return "" }
func (noHost) RequestPlace() seam.Place                            { return noHost{} }
func (noHost) Decided() <-chan struct{}                            { return nil }
func (noHost) IsGranted() bool                                     { return true }
func (noHost) Release()                                            {}
func (noHost) IsSending(string) (bool, error)                      { return true, nil }
func (noHost) CountStart()                                         {}
func (noHost) CountEnd(_, _ bool)                                  {}
