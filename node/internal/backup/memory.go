package backup

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/util/sleep"
	"github.com/ringfence/ringfence/store/backup"
	"github.com/ringfence/ringfence/store/shard"
	"github.com/ringfence/ringfence/transport"
)

// facts are the settings of one member that the writer must respect. Each look collects them.
type facts struct {
	Backup bool          `msgpack:"backup"` // it has --backup
	Keep   time.Duration `msgpack:"keep"`
	Keys   []string      `msgpack:"keys,omitempty"` // their IDs
	Origin backup.Origin `msgpack:"origin"`
	Off    bool          `msgpack:"off,omitempty"` // it has --backup none
}

func (b *Service) ownFacts() facts {
	return facts{Backup: b.cfg.Bucket != nil, Keep: b.cfg.Keep, Off: b.cfg.Off,
		Keys: backup.KeysOf(b.cfg.Bucket).IDs()}
}

// memory is what writers pass on through the system shard. The bucket cannot hold it: a bucket
// that is not mounted looks like a new one.
type memory struct {
	// Used has the URLs under which this cluster has stored files.
	Used map[string]bool `msgpack:"used,omitempty"`
	// Landmarks has backup.State.Landmark, by URL.
	Landmarks map[string]backup.Name `msgpack:"landmarks,omitempty"`
	// Members has what each member said last, so that it counts while the member is down.
	Members map[ring.NodeID]facts `msgpack:"members,omitempty"`

	// Last is the URL that was written last, and Off says that --backup none has ended that backup.
	Last string `msgpack:"last,omitempty"`
	Off  bool   `msgpack:"off,omitempty"`
	// Encrypted says whether the newest file is. See wasEncrypted for nil.
	Encrypted *bool `msgpack:"encrypted,omitempty"`
}

// findEnded returns the URL of the backup that the cluster should still have, or "".
func (m *memory) findEnded() string {
	if m.Off {
		return ""
	}
	return cmp.Or(m.Last, strings.Join(slices.Sorted(maps.Keys(m.Used)), " or "))
}

// wasEncrypted reports whether the last backup of the cluster's data was encrypted. If no writer
// has recorded that, as after a restore or under 0.7.0, the directory and the members' keys tell.
func (m *memory) wasEncrypted(byDirectory bool) bool {
	if m.Encrypted != nil {
		return *m.Encrypted
	}

	var keys [][]string
	for _, f := range m.Members {
		keys = append(keys, f.Keys)
	}
	id, _ := chooseKey(keys, "", true) // a backup that has begun gives no error
	return byDirectory || id != ""
}

var memoryKey = shard.SystemKey("backup")

// recall reads the memory. Its maps are the caller's, and not nil.
func (w *writer) recall() (memory, error) {
	m := memory{Used: map[string]bool{}, Members: map[ring.NodeID]facts{},
		Landmarks: map[string]backup.Name{}}
	b, ok, err := w.lease.Get(memoryKey)
	if err == nil && ok {
		err = transport.DecodeBody(b, &m)
	}
	if err != nil {
		err = fmt.Errorf("cannot read the system shard's record of the backup: %w", err)
	}
	return m, err
}

// remember changes the memory, and returns when the change is durable. It writes nothing if
// nothing changes. ctx must be that of the tenure: a later call would undo a change that was given
// up but still takes effect.
func (w *writer) remember(ctx context.Context, change func(*memory)) error {
	select {
	case w.remembering <- struct{}{}:
		defer func() { <-w.remembering }()
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	old, errOld := w.recall()
	m, err := w.recall()
	if err = errors.Join(errOld, err, ctx.Err()); err != nil {
		return err
	}
	change(&m)
	if reflect.DeepEqual(m, old) {
		return nil
	}
	want, err := msgpack.Marshal(m)
	if err == nil {
		_, err = w.lease.Commit([]shard.Write{{Key: memoryKey, Value: bytes.Clone(want)}})
	}
	// Only the sequencer is told which batches are applied.
	for err == nil {
		var got []byte
		if got, _, err = w.lease.Get(memoryKey); err != nil || bytes.Equal(got, want) {
			break
		}
		err = sleep.For(ctx, 5*time.Millisecond)
	}
	return err
}

// memberFacts returns what each member has said last, to this writer or to an earlier one. If a
// member has never told, it returns those of the others, and an error.
func (w *writer) memberFacts() (map[ring.NodeID]facts, error) {
	m, err := w.recall()
	if err != nil {
		return nil, err
	}
	r := w.service.cfg.Ring()
	if r == nil {
		return nil, errStarting
	}
	all := map[ring.NodeID]facts{}
	for _, member := range r.Members() {
		f, known := m.Members[member.ID]
		if heard, ok := w.heard.Load(member.ID); ok {
			f, known = heard.(facts), true
		}
		if known {
			all[member.ID] = f
		} else {
			err = fmt.Errorf("the member at %s has not reported its backup flags; "+
				"start or remove it", member.Addr)
		}
	}
	return all, err
}

// updateMemory stores the members' facts, and that the URL has files.
func (w *writer) updateMemory(ctx context.Context) error {
	return w.remember(ctx, func(m *memory) {
		if all, _ := w.memberFacts(); all != nil {
			m.Members = all
		}
		if w.files != nil && w.files.State().File != "" {
			w.sawFiles.Store(true)
			m.Used[w.service.cfg.Bucket.String()] = true
			m.Landmarks[w.service.cfg.Bucket.String()] = w.files.State().Landmark
			m.Last = w.service.cfg.Bucket.String()
			m.Off = false
			m.Encrypted = new(w.files.State().Key != "")
			w.encrypted.Store(m.Encrypted)
		}
	})
}

// recallEncryption sets w.encrypted. It first stores what only this node may know.
func (w *writer) recallEncryption(ctx context.Context) error {
	return w.remember(ctx, func(m *memory) {
		if m.wasEncrypted(w.WasEncrypted) {
			m.Encrypted = new(true)
		}
		w.encrypted.Store(m.Encrypted)
	})
}

// hadFiles implements backup.WriterConfig.HadFiles. Whoever asks for a full backup accepts a new
// beginning.
func (w *writer) hadFiles() bool {
	m, err := w.recall()
	return w.fullWishes.Load() == 0 &&
		(err != nil || w.sawFiles.Load() || m.Used[w.service.cfg.Bucket.String()])
}
