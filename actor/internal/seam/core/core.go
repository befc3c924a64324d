package core

import (
	"context"
	"log/slog"
	"time"
)

// Work is the part of a Backend for schedules, messages, expiry and indexes. Times are in
// milliseconds since the epoch. Arguments and values are msgpack, or nil.
type Work[ID, Scheduled any] interface {
	// Schedule takes either at, or spec and zone.
	Schedule(ctx context.Context, name string, at int64, spec, zone, method string,
		arg []byte) error
	Unschedule(ctx context.Context, name string) error
	Schedules(ctx context.Context) ([]Scheduled, error)
	SendMessage(ctx context.Context, to ID, method string, arg []byte, replyTo, tag string) error
	SetExpiry(ctx context.Context, at int64) error
	Expiry(ctx context.Context) (int64, error)
	SetIndex(ctx context.Context, index string, by any, value []byte) error
}

// Each of these implements a method of actor.State. A program's own host may have only some.
type (
	Identity[ID any] interface{ ID() ID }
	Logging          interface{ Logger() *slog.Logger }
	History          interface {
		Restored(context.Context) (time.Time, error)
	}
	Finder[Query, Found any] interface {
		Find(context.Context, Query) ([]Found, error)
	}
)

// Holder is the part of a SocketBackend that leads to the storage of the socket's activation.
type Holder[Storage any] interface{ Storage() Storage }
