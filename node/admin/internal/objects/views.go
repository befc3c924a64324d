package objects

import (
	"crypto/rand"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/parts"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/shard"
	"github.com/ringfence/ringfence/transport"
)

// Every request reads a view: a shard as it was at one moment. An object that takes several
// responses is read from the same view, which the node keeps between them. So a reader never blocks
// the object's writes, and never has to hope that there are none. The view outlasts a hand-over.

// place is a shard as one request sees it.
type place struct {
	shard.Reader // nil for a change
	shard        ring.ShardID
	token        shard.Token // 0: this node is not the owner, and reads its copy
	view         *sharedView // nil for a change
	object       actor.ID    // that the request is about, if it is about one
}

// sharedView is closed by the last of its users.
type sharedView struct {
	shard.View
	users atomic.Int32
}

func (p place) retain() place {
	p.view.users.Add(1)
	p.Reader = parts.Share(p.Reader)
	return p
}

func (p place) release() {
	if p.view != nil && p.view.users.Add(-1) == 0 {
		_ = p.view.Close() // it was only read
	}
}

// place returns the shard if this node owns it. Otherwise it returns the local copy if copied is
// set, or errElsewhere. If read is set, the place has a view, and the caller must release it.
func (s *Service) place(shardID ring.ShardID, copied, read bool) (place, error) {
	from, token, ok := s.cfg.Host.Stored(shardID)
	if r := s.cfg.Ring(); !ok && copied && r != nil {
		// A learner's copy may be incomplete.
		if rep, has := r.Shard(shardID).On(s.cfg.Node); has && rep.Role != ring.Learner {
			from, ok = s.cfg.Copy(shardID), true
		}
	}
	if !ok {
		return place{}, errElsewhere
	}
	if !read {
		return place{shard: shardID, token: token}, nil
	}
	viewer, ok := from.(shard.Viewer)
	if !ok {
		return place{}, fmt.Errorf("cannot read shard %d: a %T has no views", shardID, from)
	}
	v, err := viewer.View()
	if _, moved := errors.AsType[*shard.MovedError](err); moved {
		return place{}, errElsewhere
	} else if err != nil {
		return place{}, err
	}
	at := place{shard: shardID, token: token, view: &sharedView{View: v}}.retain()
	if at.Reader, err = parts.View(v); err != nil {
		at.release()
		return place{}, err
	}
	return at, nil
}

// Bounds of the views that a node keeps. A view keeps overwritten data on disk.
const (
	viewIdle  = time.Minute // without a request
	viewLife  = time.Hour
	viewsMost = 64 // a further one ends the one that was idle longest
)

var errGone = transport.Refuse(transport.CodeGone, "the view of the object has ended: "+
	"its node has failed, or it was not read in time; read the object again from the start")

// views are the views that this node keeps for later requests. The zero value is ready.
type views struct {
	mu   sync.Mutex
	kept map[string]*keptView // by name
}

type keptView struct {
	place      // only its object may be read: no other was authorized
	made, used time.Time
	timer      *time.Timer
}

// keep keeps the view of a place for further reads of its object, and returns its name.
func (v *views) keep(node ring.NodeID, at place) string {
	v.mu.Lock()
	defer v.mu.Unlock()
	var idlest string
	for name, k := range v.kept {
		if k.view == at.view && k.object == at.object {
			return name
		}
		if idlest == "" || k.used.Before(v.kept[idlest].used) {
			idlest = name
		}
	}
	if len(v.kept) == viewsMost {
		v.drop(idlest)
	}
	if v.kept == nil {
		v.kept = map[string]*keptView{}
	}
	name, now := node.String()+"-"+rand.Text(), time.Now()
	v.kept[name] = &keptView{place: at.retain(), made: now, used: now,
		timer: time.AfterFunc(viewIdle, func() {
			v.mu.Lock()
			defer v.mu.Unlock()
			v.drop(name)
		})}
	return name
}

// nodeOf returns the node that keeps a view.
func nodeOf(view string) (ring.NodeID, bool) {
	text, _, _ := strings.Cut(view, "-")
	id, err := ring.ParseNodeID(text)
	return id, err == nil
}

// drop ends a view. The caller holds the lock.
func (v *views) drop(name string) {
	if k := v.kept[name]; k != nil {
		delete(v.kept, name)
		k.timer.Stop()
		k.release()
	}
}

// open returns a kept view of an object, or errGone. The caller must release it.
func (v *views) open(name string, object actor.ID) (place, error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	k := v.kept[name]
	if k == nil || k.object != object {
		return place{}, errGone
	}
	k.used = time.Now()
	k.timer.Reset(min(viewIdle, viewLife-k.used.Sub(k.made)))
	return k.retain(), nil
}
