package control

import (
	"fmt"
	"maps"

	"github.com/cespare/xxhash/v2"
	"github.com/vmihailenco/msgpack/v5"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/shard"
	"github.com/ringfence/ringfence/transport"
)

// zonesKey is where the system shard keeps the members' zones.
var zonesKey = shard.SystemKey("zones")

// zoneTable is the record of zones, and the sequencer's answer to a report whose sender has another
// table. It never changes.
type zoneTable struct {
	Zones ring.Zones `msgpack:"zones"`
	Hash  uint64     `msgpack:"hash"` // 0 without zones
}

func newZoneTable(z ring.Zones) zoneTable {
	if len(z) == 0 {
		return zoneTable{}
	}
	return zoneTable{z, xxhash.Sum64(fmt.Append(nil, z)) | 1} // fmt sorts the keys
}

func (t zoneTable) encode() []byte {
	b, _ := msgpack.Marshal(t) // numbers and strings cannot fail
	return b
}

// readZones gives the stored zones to a new tenure. The caller holds the lock.
func (q *sequencer) readZones() error {
	b, ok, err := q.lease.Get(zonesKey)
	if err != nil || !ok {
		return err
	}
	var t zoneTable
	if err := transport.DecodeBody(b, &t); err != nil {
		q.log.Error("cannot read the system shard's zones", "error", err,
			"effect", "zones count again when all members have reported theirs")
		return nil
	}
	q.zones = t
	q.machine.SetZones(t.Zones)
	return nil
}

// zonesChanged reports whether the record of zones is out of date. The caller holds the lock.
func (q *sequencer) zonesChanged() bool { return !maps.Equal(q.zones.Zones, q.machine.Zones()) }

// zonesFor answers a member whose table has the given hash: nil if that table is the current one.
func (q *sequencer) zonesFor(hash uint64) []byte {
	q.mu.Lock()
	t := q.zones
	q.mu.Unlock()
	if t.Hash == hash || t.Hash == 0 {
		return nil
	}
	return t.encode()
}

// learnZones takes the sequencer's answer to a report.
func (p *reporter) learnZones(answer []byte) {
	var t zoneTable
	if len(answer) > 0 && transport.DecodeBody(answer, &t) == nil {
		p.zones.Store(&t)
	}
}

func (p *reporter) knownZones() zoneTable {
	if t := p.zones.Load(); t != nil {
		return *t
	}
	return zoneTable{}
}

// Zones returns the members' zones as the sequencer last told them, dead members' too. The caller
// must not change them.
func (c *Control) Zones() ring.Zones { return c.reporter.knownZones().Zones }
