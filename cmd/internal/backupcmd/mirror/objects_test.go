package mirror

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/alarm"
	"github.com/ringfence/ringfence/actor/host/parts"
	"github.com/ringfence/ringfence/actor/host/post"
	"github.com/ringfence/ringfence/actor/host/work"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/store/shard"
)

const changes = `SELECT key, changed, deleted FROM _objects ORDER BY key`

func TestChangedIsAFeed(t *testing.T) {
	s := newSite(t)
	for _, object := range []string{"Cart/a", "Cart/b", "Cart/c"} {
		s.put(object, "items", map[string]any{"tea": []byte("hi")})
	}
	s.update()
	s.want(`SELECT key, value FROM "Cart._storage" LIMIT 1`, `items|{"tea":{"$bytes":"aGk="}}`)

	s.put("Cart/a", "more", 1)
	s.remove("Cart/b")
	s.put("Cart/never", "k", 1)
	s.remove("Cart/never")
	s.update()
	s.want(changes, "a|2|0; b|2|1; c|1|0")
	s.want(`SELECT _object, key FROM "Cart._storage" ORDER BY 1, 2`, "a|items; a|more; c|items")

	s.Ahead = keepDeleted - time.Hour
	s.update()
	s.want(changes, "a|2|0; b|2|1; c|1|0")
	s.Ahead += 2 * time.Hour
	s.update()
	s.want(changes, "a|2|0; c|1|0")
}

func TestRecordsCopyNoData(t *testing.T) {
	s := newSite(t)
	id := parseID("Board/a")
	s.putDatabase("Board/a", `CREATE TABLE t (n); INSERT INTO t VALUES (1), (2)`)
	s.put("Board/a", "old", 1)
	s.update()

	s.commit("Board/a",
		shard.Write{Key: append(shard.MetaKey("Board", "a", shard.MetaReply), "key"...)},
		shard.Write{Key: shard.AppendPageKey(nil, "Board", "a", shard.Scratch+"staged")})
	if r := s.update(); r.Objects != 0 {
		t.Errorf("an idempotency key and a staged page: %+v", r)
	}

	s.commit("Board/a", append(alarm.NewRecord(4102444800123).Set(id, 0), shard.Write{
		Key: shard.MetaKey("Board", "a", shard.MetaState), Value: shard.AppendVersion(nil, 3)})...)
	if r := s.update(); r.Objects != 1 || r.Rows != 0 {
		t.Errorf("an alarm: %+v", r)
	}
	s.want(`SELECT state_version, alarm, changed FROM _objects`, "3|2100-01-01T00:00:00.123Z|3")

	s.put("Board/a", "new", 1)
	if r := s.update(); r.Rows != 1 {
		t.Errorf("one key: %+v", r)
	}

	s.commit("Board/a", alarm.NewRecord(1).SetAside(2, "down").Set(id, 4102444800123)...)
	s.update()
	s.want(`SELECT count(*) FROM _objects WHERE alarm IS NULL AND NOT deleted`, "1")
	s.want(`SELECT count(*) FROM "Board.t"`, "2")
}

// TestRoundReadsOnlyWhatHasChanged spoils all other objects in the state. A round that read one
// would fail.
func TestRoundReadsOnlyWhatHasChanged(t *testing.T) {
	s := newSite(t)
	n := slowtest.Pick(1000, 100_000)
	for i := range n {
		s.put(fmt.Sprint("Cart/", i), "k", i)
	}
	if r := s.update(); r.Objects != int64(n) {
		t.Fatalf("%+v", r)
	}
	for i := 1; i < n; i++ {
		key := shard.MetaKey("Cart", fmt.Sprint(i), shard.MetaAlarm)
		s.m.state.write(shard.Write{Key: key, Value: []byte{0xff}})
	}

	s.put("Cart/0", "k", -1)
	if r := s.update(); r.Objects != 1 || r.Rows != 1 {
		t.Errorf("%+v", r)
	}
	s.put("Cart/1", "k", -1)
	s.wantError("cannot read the alarm of Cart/1")
	s.want(`SELECT _object FROM "Cart._storage" WHERE value = '-1'`, "0")
}

func TestClosedObjectsKeepTheirRows(t *testing.T) {
	for name, record := range map[string]shard.Write{
		"import": {Key: shard.ImportKey("Box", "a"), Value: []byte("import")},
		"rewind": {Key: shard.RewindKey("Box", "a"),
			Value: shard.AppendRewind(nil, shard.Rewind{Undo: "1-1"})},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t)
			s.put("Box/a", "old", 1)
			s.update()

			s.commit("Box/a", record)
			s.remove("Box/a")
			s.put("Box/a", "first", 2)
			s.update()
			s.Tear(ring.ShardOf("Box", "a", len(s.States)))
			s.update()
			s.want(`SELECT key FROM "Box._storage"`, "old")

			s.put("Box/a", "second", 3)
			s.commit("Box/a", removal(record.Key))
			s.update()
			s.want(`SELECT key FROM "Box._storage"`, "first; second")
		})
	}
}

func (s *site) expire(object string, after time.Duration) {
	ws, err := work.Object{ID: parseID(object), Reader: noRecords{}}.SetExpiry(
		time.Now().Add(after).UnixMilli())
	s.must(err)
	s.commit(object, ws...)
}

type noRecords struct{ work.Reader }

func (noRecords) Get([]byte) ([]byte, bool, error) { return nil, false, nil }

func TestExpiredObjectsAreAbsent(t *testing.T) {
	s := newSite(t)
	for key, after := range map[string]time.Duration{"gone": -time.Hour, "soon": time.Hour} {
		s.put("Session/"+key, "k", 1)
		s.expire("Session/"+key, after)
	}
	const present = `SELECT _object FROM "Session._storage" ORDER BY 1`
	s.update()
	s.want(present, "soon")

	s.Ahead = 2 * time.Hour
	s.update()
	s.want(present, "")

	for _, h := range []shard.Hold{{Since: 1}, {}} {
		s.commit("Session/gone", h.Write("Session", ""))
		s.commit("Session/soon", h.Write("", ""))
		s.update()
		s.want(present, map[bool]string{true: "gone; soon"}[h.Holds()])
	}
}

func TestHeldCopiesAreAbsentUntilResumed(t *testing.T) {
	s := newSite(t)
	const sums = `SELECT sum(value), (SELECT sum(n) FROM "Account.t"),
		(SELECT count(*) FROM _messages), (SELECT count(*) FROM _objects WHERE NOT deleted)
		FROM "Account._plain"`
	for _, object := range []string{"Account/ann", "Account/ann-before"} {
		s.put(object, "balance", 5)
		s.putDatabase(object, `CREATE TABLE t (n); INSERT INTO t VALUES (7)`)
		s.commit(object, newMessage("Other/b", 1).Writes(parseID(object), 1)...)
	}
	s.commit("Account/ann", shard.Hold{Since: 1}.Write("Account", "ann"))

	held := shard.Hold{Since: 1, Copy: true}
	for _, h := range []shard.Hold{held, {}, held, {Resumed: true}} {
		s.commit("Account/ann-before", h.Write("Account", "ann-before"))
		s.update()
		s.want(sums, map[bool]string{true: "5|7|1|1", false: "10|14|2|2"}[h.Copy])
	}
}

func newMessage(to string, amount int) *post.Message {
	arg, _ := actor.Marshal(amount)
	return &post.Message{To: parseID(to), Method: "Deposit", Arg: arg}
}

func TestMessagesAreListedUntilTheyRun(t *testing.T) {
	s := newSite(t, "Account")
	const listed = `SELECT * FROM _messages ORDER BY argument`
	s.commit("Account/a", newMessage("Other/b", 5).Writes(parseID("Account/a"), 1)...)
	s.commit("Account/a", newMessage("Other/b", 6).Writes(parseID("Account/a"), 2)...)
	s.commit("Other/b", newMessage("Account/a", 7).Writes(parseID("Other/b"), 1)...)
	s.update()
	s.want(listed, "Account/a|Other/b|Deposit|5; Account/a|Other/b|Deposit|6")

	receipt := shard.Write{Key: post.ReceiptsKey(parseID("Other/b"), post.Origin{}),
		Value: post.Receipts{}.With(&post.Envelope{Seq: post.Seq{Count: 1}}).Encode()}
	s.commit("Other/b", receipt)
	s.update()
	s.want(listed, "Account/a|Other/b|Deposit|6")

	s.remove("Other/b") // with its receipts, so the first message would run again
	s.update()
	s.want(`SELECT count(*) FROM _messages`, "2")
	s.want(`SELECT class FROM _objects`, "Account")
}

func TestLargeEventIsWhole(t *testing.T) {
	s := newSite(t)
	id := parseID("Bank/a")
	s.put("Bank/a", "a", 0)
	s.putDatabase("Bank/a", `CREATE TABLE t (n); INSERT INTO t VALUES (0)`)
	s.update()

	stage := parts.Stage{Object: id, Name: 1}
	message := newMessage("Bank/b", 5).Writes(id, 0)[0]
	message.Key = parts.MessageKey(id, 0)
	all := [][]shard.Write{
		{s.makePut("Bank/a", "a", 1)},
		{s.makePut("Bank/a", "z", 1)},
		s.makePages("Bank/a", `CREATE TABLE t (n); INSERT INTO t VALUES (1)`)[1:],
		{message},
	}
	const seen = `SELECT (SELECT group_concat(key || value) FROM "Bank._storage"),
		(SELECT n FROM "Bank.t"), (SELECT count(*) FROM _messages)`
	for _, ws := range all {
		s.commit("Bank/a", stage.Store(ws)...)
	}
	s.update()
	s.want(seen, "a0|0|0")

	steps := [][]shard.Write{stage.Commit()}
	for _, ws := range all {
		fold, err := stage.Fold(ws, post.Origin{})
		s.must(err)
		for i := range fold {
			if shard.IsMessage(fold[i].Key) || shard.IsPostKey(fold[i].Key) {
				fold[i].Key[len(fold[i].Key)-1] = 1 // an owner numbers from 1
			}
		}
		steps = append(steps, fold)
	}
	for _, ws := range append(steps, stage.Finish()) {
		s.commit("Bank/a", ws...)
		s.update()
		s.want(strings.Replace(seen, "value)", "value ORDER BY key)", 1), "a1,z1|1|1")
	}
}

func TestKVHasItsValues(t *testing.T) {
	s := newSite(t)
	const ns = "RingfenceKV/cache"
	s.put(ns, "key/small", kvHead{Size: 2, Value: []byte("hi"), Metadata: `{"a":1}`, Expiration: 99})
	s.put(ns, "part/P/00", make([]byte, kvPartBytes))
	s.put(ns, "part/P/01", []byte{0xff})
	s.put(ns, "key/large", kvHead{Size: kvPartBytes + 1, Parts: "P"})
	s.update()
	const entries = `SELECT key, typeof(value), length(value), metadata, expiration
		FROM "RingfenceKV.entries" ORDER BY 1`
	s.want(entries, `large|blob|1048577||; small|text|2|{"a":1}|99`)

	s.commit(ns, removal(s.makePut(ns, "key/large", 0).Key))
	s.put(ns, "key/small", kvHead{})
	s.update()
	s.want(entries, `small|text|0||`)
	s.want(`SELECT key FROM "RingfenceKV._storage"`, "key/small")
}
