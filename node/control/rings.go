package control

import (
	"context"
	"fmt"
	"time"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store"
	"github.com/ringfence/ringfence/transport"
)

// Names of records in the data directory.
const (
	// RecordRing is the newest ring that the node has seen. A cluster whose nodes all stopped
	// restarts from it.
	RecordRing = "ring"
	// RecordRings says which rings the node adopted: the answer to RequestRings.
	RecordRings = "rings"
	// RecordLeft says that the node has left its cluster.
	RecordLeft = "left"
)

// StoredRing returns the ring of RecordRing, or nil if there is none.
func StoredRing(e *store.Engine) (*ring.Ring, error) {
	b, ok, err := e.Record(RecordRing)
	if err != nil || !ok {
		return nil, err
	}
	r, err := ring.Decode(b)
	if err != nil {
		return nil, e.Damaged(err)
	}
	return r, nil
}

// HasLeft reports whether the directory has RecordLeft.
func HasLeft(e *store.Engine) bool {
	_, hasLeft, _ := e.Record(RecordLeft) // MayServe reports the error
	return hasLeft
}

// CountOthers returns the number of other members that count on the node of a directory, by the
// last ring that it has seen.
func CountOthers(e *store.Engine) (int, error) {
	if _, left, err := e.Record(RecordLeft); err != nil || left {
		return 0, err
	}
	b, ok, err := e.Record(RecordRing)
	if err != nil || !ok {
		return 0, err
	}

	r, err := ring.Decode(b)
	if err != nil {
		return 0, err
	}
	if _, ok := r.Member(e.Identity().Node); !ok {
		return 0, nil
	}
	return len(r.Members()) - 1, nil
}

// RequestRings asks for the rings that a node adopted, see DecodeRings.
const (
	requestRing  = "ring"
	RequestRings = "rings"
)

// ringsKept is how many adopted rings a node remembers.
const ringsKept = 256

// Adopted is one ring that a node adopted.
type Adopted struct {
	Epoch uint64 `msgpack:"epoch"`
	Hash  uint64 `msgpack:"hash"`
	When  int64  `msgpack:"when"` // by the node's wall clock, in milliseconds since 1970
}

// DecodeRings decodes the answer to RequestRings, or the record, which has the same bytes.
func DecodeRings(b []byte) (out []Adopted, err error) {
	err = transport.DecodeBody(b, &out)
	return out, err
}

// answerRings answers with the rings that this node adopted, the newest one last.
func (c *Control) answerRings(context.Context, []byte) ([]byte, error) {
	b, ok, err := c.cfg.Engine.Record(RecordRings)
	if err == nil && !ok {
		b, err = msgpack.Marshal([]Adopted{})
	}
	return b, err
}

// adopted returns the record of adopted rings with r appended.
func (c *Control) adopted(r *ring.Ring) ([]byte, error) {
	b, ok, err := c.cfg.Engine.Record(RecordRings)
	if err != nil {
		return nil, err
	}
	var all []Adopted
	if ok {
		if all, err = DecodeRings(b); err != nil {
			return nil, c.cfg.Engine.Damaged(fmt.Errorf("record %s: %w", RecordRings, err))
		}
	}
	all = append(all,
		Adopted{Epoch: uint64(r.Epoch()), Hash: r.Hash(), When: time.Now().UnixMilli()})
	return msgpack.Marshal(all[max(0, len(all)-ringsKept):])
}

// keepRing starts from the ring on disk, and adopts newer ones until ctx ends.
func (c *Control) keepRing(ctx context.Context) error {
	if err := c.firstRing(ctx); err != nil {
		return err
	}
	t := time.NewTicker(startPause)
	defer t.Stop()
	news, again := c.news, (<-chan time.Time)(nil)
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-news:
			// A node may announce a ring that no node has. The pause keeps this node from asking
			// for it all the time.
			if found, err := c.Fetch(ctx); err != nil {
				return err
			} else if !found {
				news, again = nil, time.After(startPause)
			}
		case <-again:
			news, again = c.news, nil
		case r := <-c.own:
			if err := c.adopt(ctx, r); err != nil {
				return err
			}
		case <-c.cfg.Gossip.Changed():
			view := c.cfg.Gossip.View()
			for _, m := range view.Members {
				c.Heard(m.Meta.Epoch)
			}
			for _, m := range view.Moved {
				c.cfg.Peers.Moved(m.ID, m.Meta.Listen)
			}
		case <-t.C:
			if c.cfg.Newest.Load() == nil {
				if _, err := c.Fetch(ctx); err != nil {
					return err
				}
			}
			if c.serves() {
				t.Reset(servePause)
			}
			if err := c.wrongCluster(); err != nil {
				return err
			}
		}
	}
}

// firstRing adopts the ring on disk. A founder that has none yet runs the system shard without one:
// the first ring is committed there.
func (c *Control) firstRing(ctx context.Context) error {
	r, err := StoredRing(c.cfg.Engine)
	switch {
	case err != nil:
		return err
	case r != nil:
		return c.adopt(ctx, r)
	case c.cfg.First != nil:
		return c.replicas.start(ctx, ring.SystemGroup, c.cfg.First)
	}
	return nil
}

// adopt makes a newer ring this node's own.
//
// The ring is stored before any component sees it: a node that acted on a ring and forgot it in a
// crash could come back with an older one, and start a replica that it had given up.
func (c *Control) adopt(ctx context.Context, r *ring.Ring) error {
	old := c.cfg.Newest.Load()
	if old != nil && r.Epoch() <= old.Epoch() {
		if r.Epoch() == old.Epoch() && r.Hash() != old.Hash() {
			c.log.Error("two different rings have the same epoch; the sequencer makes a newer one",
				"epoch", uint64(r.Epoch()))
		}
		return nil
	}
	if _, member := r.Member(c.cfg.Self.ID); !member {
		c.reporter.removed()
		return nil
	}
	records := map[string][]byte{RecordRing: r.Encode()}
	if adopted, err := c.adopted(r); err == nil {
		records[RecordRings] = adopted
	} else if !store.IsUnreadable(err) { // only verify needs the list, and it may have gaps
		return err
	}
	if err := c.cfg.Engine.PutRecords(records); err != nil {
		return err
	}
	c.cfg.Newest.Store(r)
	c.log.Info("new ring", "epoch", r.Epoch(), "members", len(r.Members()), "shards", r.Shards())
	for _, follow := range c.cfg.Followers {
		follow(old, r)
	}
	return c.replicas.follow(ctx, r)
}

// serves reports whether this node has an owner for each shard that it votes in, and closes Serving
// the first time that it does.
//
// A regressed replica hears of no owner, and its replacement may take long. So it is left out
// once the ring names this process, which shows that the cluster works.
func (c *Control) serves() bool {
	select {
	case <-c.cfg.Serving:
		return true
	default:
	}
	r := c.cfg.Newest.Load()
	if r == nil {
		return false
	}
	me, _ := r.Member(c.cfg.Self.ID)
	for s := range r.Shards() {
		id := ring.ShardID(s)
		if rep, here := r.Shard(id).On(c.cfg.Self.ID); !here || rep.Role != ring.Voter {
			continue
		}
		h, ok := c.cfg.Groups.Hint(id.Group())
		if h.Regressed != 0 && me.Boot == c.cfg.Self.Boot {
			continue
		}
		if !ok || h.Node == 0 || h.Token == 0 || (h.Self && !h.Open) {
			return false
		}
	}
	close(c.cfg.Serving)
	return true
}

// wrongCluster returns an error if the node was told to join a cluster while its directory makes it
// a cluster of its own. A member of a larger cluster keeps running: another cluster may have taken
// a seed's address, and the other members need this node.
func (c *Control) wrongCluster() error {
	if r := c.cfg.Newest.Load(); !c.cfg.Seeds || r == nil || len(r.Members()) > 1 {
		return nil
	}
	if err := c.cfg.Gossip.Foreign(); err != nil {
		return fmt.Errorf("data directory %s makes this node a cluster of its own, "+
			"but --join names another cluster: pass another, empty --data to join that one (%w)",
			c.cfg.Engine.Dir(), err)
	}
	return nil
}
