package objects

import (
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/tail"
	"github.com/ringfence/ringfence/actor/redact"
)

// hideSecrets returns a response about events without the secrets of Workers.
func hideSecrets[T any](s *Service, response T) T {
	return redact.Value(s.cfg.Host.Tail().Secrets, "", response)
}

// findLastErrors returns the newest kept error of each of the objects that has one.
func findLastErrors(hub *tail.Hub, objects ...actor.ID) map[actor.ID]*tail.Record {
	last := map[actor.ID]*tail.Record{}
	for _, r := range hub.Kept(time.Time{}) {
		if r.Error != nil {
			last[actor.ID{Class: r.Class, Key: r.Key}] = r
		}
	}
	found := map[actor.ID]*tail.Record{}
	for _, id := range objects {
		shown := actor.ID{Class: id.Class, Key: hub.Secrets.Text(id.Class, id.Key)}
		if r := last[shown]; r != nil {
			found[id] = r
		}
	}
	return found
}
