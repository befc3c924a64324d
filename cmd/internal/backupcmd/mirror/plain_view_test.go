package mirror

import (
	"os"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/node/deploy"
	"github.com/ringfence/ringfence/node/deploy/plan"
)

func TestPlainViewFollowsTheStorage(t *testing.T) {
	s := newSite(t)
	at := time.Date(2020, 1, 1, 1, 0, 0, 0, time.FixedZone("", 3600))
	const values = `SELECT value FROM "Cart._plain" ORDER BY key`
	s.put("Cart/a", "a", at)
	s.put("Cart/a", "b", map[int]time.Time{1: at})
	s.put("Cart/a", "c", 1)
	s.update()
	s.want(values, `"2020-01-01T00:00:00.000Z"; {"1":"2020-01-01T00:00:00.000Z"}; 1`)

	s.put("Cart/a", "a", 2)
	s.commit("Cart/a", removal(s.makePut("Cart/a", "b", 0).Key))
	s.put("Cart/a", "c", map[string]float32{"$x": 0.1})
	s.update()
	s.want(values, `2; {"$x":0.1}`)

	s.remove("Cart/a")
	s.update()
	s.want(`SELECT count(*) FROM _mirror_plain`, "0")
}

func TestMovedObjectCountsOnce(t *testing.T) {
	s := newSite(t)
	for alias, key := range map[string]string{"#1": "a", "#2": "#2", "#3": "b"} {
		s.put("Cart/"+alias, program.OldIDKey, key)
		s.put("Cart/"+key, "k", 1)
	}
	const records = `SELECT _object FROM "Cart._storage" WHERE key <> 'k' ORDER BY 1`
	s.update()
	s.want(changes, "#2|1|0; a|1|0; b|1|0")
	s.want(`SELECT key FROM "Cart._plain"`, "k; k; k")
	s.want(records, "#1; #2; #3")

	s.remove("Cart/#1")
	s.remove("Cart/#2")
	s.put("Cart/#2", program.OldIDKey, "a")
	s.update()
	s.want(changes, "#2|2|1; a|1|0; b|1|0")
	s.want(records, "#2; #3")

	s.close()
	s.must(os.RemoveAll(s.cfg.Out + StateSuffix))
	s.remove("Cart/#3")
	s.update()
	s.want(records, "#2")
}

func TestThePlainViewHidesTheChainOfAnAlarm(t *testing.T) {
	s := newSite(t)
	s.put("Cart/a", "k", 1)
	s.put("Cart/a", program.AlarmChainKey, 1)
	s.update()
	s.want(`SELECT key FROM "Cart._plain"`, "k")
}

func TestMigrationsOfClassesAreShown(t *testing.T) {
	s := newSite(t, "Gone", "Hall")
	migrate := func(deleted bool) *Result {
		s.put(deploy.TableID.String(), deploy.KeyNames, plan.Names{Classes: map[string]plan.Class{
			"Room": {Worker: "chat", Export: "Hall", Secret: []byte("top-secret")},
			"Gone": {Worker: "chat", Export: "Gone", Deleted: deleted},
		}})
		return s.update()
	}
	s.put("Room/a", "k", 1)
	s.put("Gone/a", "k", 1)
	s.wantNote(migrate(false), "remove the file, and name Room instead")
	s.wantNote(migrate(true), "delete Gone --all")
	s.want(`SELECT * FROM _mirror_classes ORDER BY 1`, "Gone|chat|Gone|1; Room|chat|Hall|0")
	if path := s.findText("top-secret", ""); path != "" {
		t.Errorf("%s has a secret", path)
	}

	s.close()
	s.must(os.Remove(s.cfg.Out))
	s.cfg.Classes = nil
	s.remove("Gone/a")
	if r := s.update(); len(r.Notes) > 0 {
		t.Errorf("after the remedies: %q", r.Notes)
	}
	s.want(`SELECT class FROM _objects`, "Room")
}
