//go:build slow

package workerstest

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
)

// downloadDueAlarm downloads Box/a with an alarm, and returns once that has fired in the old home.
func (m *move) downloadDueAlarm() {
	m.t.Helper()
	for wait := time.Second; ; wait *= 2 {
		at := time.Now().Add(wait)
		m.create("BOX", "a", "clear")
		m.old.do("name", "BOX", "a", "put", "v", "1")
		m.old.do("name", "BOX", "a", "ring", fmt.Sprint(at.UnixMilli()))
		m.download(0, "--again")
		if time.Now().Before(at) {
			break
		}
	}
	m.old.awaitRing("a")
}

func (h home) awaitRing(name string) {
	h.t.Helper()
	cmdtest.Eventually(h.t, "the alarm of "+name+" fires", func() bool {
		return h.do("name", "BOX", name, "get", "rings") == "1"
	})
}

// copyBilling copies the project. In the copy, each alarm sends its object's name to a service.
func (m *move) copyBilling(worker, service string) string {
	dir := m.t.TempDir()
	save(m.t, dir, files{"dump.js": m.read("dump.js"), "random.js": m.read("random.js"),
		"wrangler.json": strings.Replace(m.read("wrangler.json"), "depot", worker, 1),
		"index.js": strings.Replace(m.read("index.js"), "async alarm() {",
			"async alarm() { await fetch(`"+service+"/${this.ctx.id.name}`);", 1)})
	return dir
}

func TestRehearsalAndStagingHaveNoEffectAndTakeNoObject(t *testing.T) {
	t.Parallel()
	var mu sync.Mutex
	var bills []string
	service := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		bills = append(bills, r.URL.Path)
	}))
	t.Cleanup(service.Close)
	m := startMove(t, startOnDev, 1)
	m.downloadDueAlarm()

	dev := startDev(t, m.copyBilling("depot", service.URL+"/dev"))
	rehearsal := *m.cluster
	rehearsal.flags = []string{"--server", dev.server}
	rehearsal.does("move", "upload", "data").says("rehearsal")
	rehearsal.does("move", "finish", "data").says("stay held")
	home{t, dev.url}.answers("1", "name", "BOX", "a", "get", "v")

	m.upload(0).lacks("held")
	m.does("deploy", m.copyBilling("staging", service.URL+"/staging"), "--host", "127.0.0.1").
		says("reserved for the Worker depot", "Box is staging_Box")
	m.new.answers("undefined", "name", "BOX", "a", "get", "v")
	for _, h := range []home{{t, dev.url}, m.new} {
		h.do("name", "BOX", "own", "ring", fmt.Sprint(time.Now().UnixMilli()))
		h.awaitRing("own")
	}

	m.does("deploy", m.copyBilling("depot", service.URL+"/live"), "--host", "localhost").
		says("Box is Box").lacks("held|unused")
	home{t, strings.Replace(m.new.url, "127.0.0.1", "localhost", 1)}.awaitRing("a")

	mu.Lock()
	defer mu.Unlock()
	if want := []string{"/dev/own", "/staging/own", "/live/a"}; !slices.Equal(bills, want) {
		t.Errorf("the service got %q, want %q", bills, want)
	}
}

func TestDueAlarmsAreHeldUntilTheMoveIsFinished(t *testing.T) {
	t.Parallel()
	m := startMove(t, startOnDev, 1)
	m.fillEach()
	m.downloadDueAlarm()
	doctor := func() string {
		out, _ := program(t, m.project, append([]string{"doctor"}, m.flags...)...).Output()
		return strings.Join(strings.Fields(string(out)), " ")
	}

	m.upload(0)
	cmdtest.Eventually(t, "doctor advises a hold", func() bool {
		return strings.Contains(doctor(), "move upload DIR --hold")
	})
	m.upload(0, "--hold").says("move finish")
	cmdtest.Eventually(t, "the hold ends the problem", func() bool {
		return !strings.Contains(doctor(), "not know the class")
	})

	m.refuses("move", "finish", "data").says("run `deploy` first")
	m.does("deploy").says("class Box are held")
	m.upload(0).says("alarms are held")
	m.new.answers("undefined", "name", "BOX", "a", "get", "rings")
	m.does("move", "finish", "data")
	m.new.awaitRing("a")
}

func TestLiveDataSurvivesAdviceAndLaterUploads(t *testing.T) {
	t.Parallel()
	const harmful = "--replace|--again|move upload|upload again|delete it"
	m := startMove(t, startOnDev, 1)
	m.fillEach()
	m.old.do("putKey", "both", "1")
	m.download(0)
	m.upload(0, "--hold")
	m.does("deploy")

	m.new.do("putKey", "both", "new")
	m.upload(0).says("changed 1 item").lacks(harmful)
	m.old.do("putKey", "both", "old")
	m.check(1, "data").says("move finish").lacks(harmful)
	m.upload(1).says("move finish").lacks(harmful)
	m.does("move", "finish", "data")
	m.does("move", "finish", "data")
	m.does("resume", "--dry-run").says("nothing is held")

	m.old.changeEach("2")
	m.create("BOX", "late", "put", "v", "late")
	m.check(1, "data").lacks(harmful)
	m.upload(1).says("Written: 1", "5 items").lacks(harmful)
	m.new.expectEach("1")
	m.new.answers("late", "name", "BOX", "late", "get", "v")

	m.old.do("name", "BOX", "a", "clear")
	m.old.do("sql", "DB", "DROP TABLE t")
	m.old.do("deleteKey", "k")
	m.old.do("deleteFile", "f")
	m.download(0, "--again")
	m.upload(1).says("deleted: 0", "5 items").lacks(harmful)
	m.new.expectEach("1")
}

func TestCheckFailsForDataUnderAnOldID(t *testing.T) {
	t.Parallel()
	m := startMove(t, startOnDev, 1)
	id := m.create("BOX", "a", "put", "v", "1")
	unique := m.old.do("unique", "BOX")
	m.old.do("id", "BOX", unique, "put", "owner", id)
	m.api.add("Box", unique)
	m.old.do("putFile", unique, "this ID stays")
	m.old.do("sql", "DB", "CREATE TABLE t AS SELECT '"+id+"' AS owner")
	m.download(0)
	m.upload(0)
	m.check(0).says("Equal", "2 rows or values")

	m.old.do("putFile", "avatars/"+id+".png", "x")
	m.old.do("putKey", "face"+strings.ToUpper(id)+"01", "x")
	m.create("TIN", "of-"+id, "put", "seen:"+id, "x")
	m.download(0, "--again")
	m.upload(0).says("name of 4 items")
	m.check(1).says("FILES/avatars", "KV/face", "Counter/of-", "4 items", "--accept-old-ids").
		lacks("Equal")
	m.check(0, "data", "--accept-old-ids")

	m.does("deploy")
	want := "\nBox,a," + id + "," + m.new.do("idOf", "BOX", "a") + "\n"
	for _, path := range []string{"id-pairs.csv", "data/id-pairs.csv"} {
		if got := m.read(path); !strings.Contains(got, want) || strings.Contains(got, unique) {
			t.Errorf("%s has %q, want %q", path, got, want)
		}
	}
}

func TestReservationCanBeGivenUp(t *testing.T) {
	t.Parallel()
	m := startMove(t, startOnDev, 1)
	m.fillEach()
	m.download(0)
	m.upload(0, "--hold")
	m.refuses("move", "release").says("delete Box --all", "--keep-objects")
	m.does("delete", "Box", "--all", "--yes")
	m.does("move", "release").says("Released Box and depot_Counter")
	m.does("move", "release").says("No class")
	m.does("resume", "--dry-run").says("nothing is held")

	m.upload(0, "--replace")
	m.does("move", "release", "depot", "--keep-objects")
	m.does("deploy", m.copyBilling("renamed", ""))
	m.new.answers("1", "name", "BOX", "a", "get", "v")
}

func TestGivingUpSparesAnotherWorkersClass(t *testing.T) {
	t.Parallel()
	m := startMove(t, startOnDev, 1)
	m.does("deploy", m.copyBilling("other", ""))
	m.new.do("name", "BOX", "a", "put", "v", "other")
	m.create("BOX", "a", "put", "v", "1")
	m.create("TIN", "a", "put", "v", "1")
	m.download(0)
	m.upload(0, "--hold")

	m.refuses("move", "release").says("`delete depot_Box --all` and `delete depot_Counter --all`")
	m.does("delete", "depot_Box", "--all", "--yes")
	m.does("delete", "depot_Counter", "--all", "--yes")
	m.does("move", "release").says("Released depot_Box and depot_Counter")
	m.new.answers("other", "name", "BOX", "a", "get", "v")
}

func TestResumeRefusesAFinishedMove(t *testing.T) {
	t.Parallel()
	m := startMove(t, startOnDev, 1)
	m.create("BOX", "a", "put", "v", "1")
	m.download(0)
	m.upload(0, "--hold")
	m.does("deploy")
	m.alarms(0, "resume", "data")

	m.does("move", "finish", "data")
	m.alarms(1, "resume", "data").says("both homes", "--force")
	m.alarms(1, "resume").says("both homes", "--force")
	for range 2 { // the first attempt must not create it
		m.alarms(1, "resume", "mistyped").says("both homes", "--force")
	}
	m.alarms(0, "resume", "data", "--force").says("1 object")
}
