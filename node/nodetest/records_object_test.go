package nodetest_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/work"
	"github.com/ringfence/ringfence/actor/sqlite"
	"github.com/ringfence/ringfence/node/nodetest"
	"github.com/ringfence/ringfence/store/backup/bucket"
	"github.com/ringfence/ringfence/store/shard"
)

// hoarder is an object that has every kind of record.
type hoarder struct{ memo }

var hoarderID = actor.ID{Class: "Hoarder", Key: "h"}

func defineHoarder(version int, opts ...actor.ClassOption) actor.Class {
	upgrade := func(context.Context, *actor.State, int) error { return nil }
	return actor.Define(hoarderID.Class, func(_ context.Context, s *actor.State) (*hoarder, error) {
		return &hoarder{memo{s: s}}, nil
	}, append(opts, actor.StateVersion(version, upgrade), actor.StorageLimit(1<<20))...)
}

// Fill changes every record that a method can write.
func (h *hoarder) Fill(ctx context.Context, round int) (bool, error) {
	db, err := sqlite.Open(ctx, h.s, `CREATE TABLE note (text)`)
	if err != nil {
		return false, err
	}
	note, at := fmt.Sprint("note-", round), time.Now().Add(time.Duration(round)*time.Hour)
	_, err = db.Exec(ctx, `INSERT INTO note VALUES (?)`, note)
	st := h.s.Storage()
	return true, errors.Join(err, st.Put(ctx, note, round), st.SetAlarm(ctx, at),
		st.SetExpiry(ctx, at), st.SetIndex(ctx, "notes", note, round),
		h.s.Schedule(ctx, note, actor.At(at), "Append", note),
		h.s.Send(ctx, h.s.ID(), "Append", "!"),                             // leaves a receipt
		h.s.Send(ctx, actor.ID{Class: "Absent", Key: "a"}, "Append", note)) // keeps waiting
}

func (h *hoarder) Expire(ctx context.Context, at time.Time) (bool, error) {
	return true, h.s.Storage().SetExpiry(ctx, at)
}

// hoard is a cluster with a hoarder, whose records have all changed since a restore point.
type hoard struct {
	t      *testing.T
	c      *nodetest.Cluster
	bucket bucket.Bucket
	point  string
	past   objectRecords // at the restore point
	expiry time.Time
}

// startHoard returns a hoard whose object expires after life.
func startHoard(t *testing.T, life time.Duration) *hoard {
	h := &hoard{t: t, bucket: bucket.NewMemory()}
	h.c = nodetest.StartSmall(t, h.bucket, defineHoarder(1, actor.Autostart(hoarderID.Key)))
	mustRewind(t, h.c, hoarderID.Class, hoarderID.Key, mustMoment(t, h.c), "")
	h.fill(1)
	h.point, h.past = mustMoment(t, h.c), readRecords(h.c, hoarderID)
	h.plant() // for the next state version
	h.fill(2)
	if _, err := h.c.Connect(t.Context(), hoarderID.Class, hoarderID.Key, nil); err != nil {
		t.Fatal(err)
	}
	h.expiry = time.Now().Add(life)
	mustCall[bool](t, hoarderIn(h.c), "Expire", h.expiry)
	return h
}

func hoarderIn(c *nodetest.Cluster) actor.Ref {
	return c.Client().Object(hoarderID.Class, hoarderID.Key)
}

func (h *hoard) fill(round int) {
	ref, key := hoarderIn(h.c), fmt.Sprint(round)
	mustCall[bool](h.t, ref, "Fill", round, actor.Idempotent(key))
	mustCall[string](h.t, ref, "Append", "?", actor.Idempotent(shard.ScriptKeyPrefix+key))
	time.Sleep(2 * time.Second) // virtual: the message to itself arrives, and its record goes
}

// plant stores records that no call can make.
func (h *hoard) plant(ws ...shard.Write) {
	h.c.EditShard(hoarderID, defineHoarder(2), h.bucket, ws...)
}

// backUpAgain starts a new backup, which has what was planted, and returns a restore point.
func (h *hoard) backUpAgain() string {
	h.bucket = bucket.NewMemory()
	h.plant()
	if _, err := operator(h.c).FullMoment(h.t.Context()); err != nil {
		h.t.Fatal(err)
	}
	return mustMoment(h.t, h.c)
}

// The rows of the matrix that have no record number of their own.
const (
	rowStorage   = "keys and values"
	rowAutomatic = "automatic idempotency keys"
	rowStarted   = "mark of Autostart"
	rowFetched   = "mark of dev --from"
	rowHold      = "hold"
	rowCrash     = "quarantine"
	rowImport    = "unfinished import"
	rowRewind    = "unfinished rewind"
	rowUnknown   = "record of a later version"
)

var rowsByNumber = map[byte]string{
	shard.MetaAlarm:     "alarm",
	shard.MetaReply:     "idempotency keys",
	shard.MetaHashes:    "idempotency keys",
	shard.MetaSweep:     "idempotency keys",
	shard.MetaSize:      "measured size",
	shard.MetaState:     "state version",
	shard.MetaSockets:   "list of WebSockets",
	shard.MetaRestored:  "time of the last rewind",
	shard.MetaExpiry:    "expiry",
	shard.MetaHold:      "pause of an import",
	shard.MetaIndexes:   "index entries",
	shard.MetaSchedules: "schedules",
	shard.MetaMessages:  "waiting messages",
	shard.MetaReceipts:  "receipts of messages",
	shard.MetaPages:     "SQL database",
}

// findRow returns the row of a key, and a name for the key that is the same in a copy of the
// object. The shard's indexes count with the record that they repeat, so no tool may leave them
// behind. The row is empty if the key is not about the object.
func findRow(k []byte, id actor.ID) (row, name string) {
	if class, key, rest, ok := shard.ParseObject(k); ok {
		_, isPage := shard.PageName(k)
		switch {
		case string(class) != id.Class || string(key) != id.Key:
			return "", ""
		case shard.IsObjectKey(k) && !isPage:
			return rowStorage, string(rest)
		case shard.IsAutomaticRecord(rest):
			return rowAutomatic, string(rest)
		case rowsByNumber[rest[0]] == "":
			return rowUnknown, string(rest)
		}
		return rowsByNumber[rest[0]], string(rest)
	}
	if at, _, key, part, ok := shard.ParseDueKey(k); ok && key == id.Key {
		number, ok := map[string]byte{"": shard.MetaAlarm, work.PartExpiry: shard.MetaExpiry,
			work.PartSchedules: shard.MetaSchedules, work.PartHold: shard.MetaHold,
			shard.PartReceipts: shard.MetaReceipts, shard.PartHashes: shard.MetaSweep}[part]
		if !ok {
			return rowsByNumber[shard.MetaMessages], "retry " + part
		}
		return rowsByNumber[number], "due " + time.UnixMilli(at).UTC().Format(time.RFC3339Nano)
	}
	if _, key, name, ok := shard.ParsePostKey(k); ok && key == id.Key {
		if len(name) == 0 {
			return rowsByNumber[shard.MetaHold], "post"
		}
		return rowsByNumber[shard.MetaMessages], "post " + string(name)
	}
	if _, index, by, key, ok := shard.ParseIndexKey(k); ok && key == id.Key {
		return rowsByNumber[shard.MetaIndexes], index + string(by)
	}
	return map[string]string{
		string(shard.StartedKey(id.Class, id.Key)): rowStarted,
		string(shard.FetchedKey(id.Class, id.Key)): rowFetched,
		string(shard.HoldKey(id.Class, id.Key)):    rowHold,
		string(shard.CrashKey(id.Class, id.Key)):   rowCrash,
		string(shard.ImportKey(id.Class, id.Key)):  rowImport,
		string(shard.RewindKey(id.Class, id.Key)):  rowRewind,
	}[string(k)], ""
}

// objectRecords has, for each row of the matrix, what an object has on disk.
type objectRecords map[string]string

var (
	// dueSoon matches a key that makes something fire. Virtual time begins in the year 2000.
	dueSoon = regexp.MustCompile(`due 2000-[^"]*`)
	// lasting matches what retries and imports leave unchanged in messages and schedules.
	lasting = regexp.MustCompile(`note-\d|` + dueSoon.String())
)

func readRecords(c *nodetest.Cluster, id actor.ID) objectRecords {
	state, out := c.ReadShard(id), objectRecords{}
	for _, key := range slices.Sorted(maps.Keys(state)) {
		if row, name := findRow([]byte(key), id); row != "" {
			out[row] += fmt.Sprintf("%q=%q ", name, state[key])
		}
	}
	for _, number := range []byte{shard.MetaMessages, shard.MetaSchedules} {
		if row := rowsByNumber[number]; out[row] != "" {
			out[row] = fmt.Sprint(lasting.FindAllString(out[row], -1))
		}
	}
	return out
}
