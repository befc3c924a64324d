package nodetest_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/stock"
	"github.com/ringfence/ringfence/actor/workers/program"
	rights "github.com/ringfence/ringfence/node/access"
	"github.com/ringfence/ringfence/node/deploy"
	"github.com/ringfence/ringfence/node/deploy/plan"
	"github.com/ringfence/ringfence/node/nodetest"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/node/overlay"
	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/store/backup/bucket"
	"github.com/ringfence/ringfence/store/restore"
)

// roomProject returns a project whose objects say which version they run. top runs when it is
// loaded.
func roomProject(version int, top string) *deploy.Upload {
	return &deploy.Upload{Worker: "chat", Bindings: map[string]string{"ROOM": "Room"},
		Migrations: []plan.Migration{{Tag: "v1", New: []string{"Room"}}},
		Exports:    program.Exports{Classes: []string{"Room"}},
		Code: fmt.Appendf(nil, `import { DurableObject, env } from "cloudflare:workers"
			%s
			export class Room extends DurableObject {
				add() {
					const count = (this.ctx.storage.kv.get("count") ?? 0) + 1
					this.ctx.storage.kv.put("count", count)
					return {version: %d, count}
				}
				secret() { return env.KEY ?? "" }
				id() { return this.ctx.id.toString() }
				isA(id) { return env.ROOM.idFromString(id).equals(env.ROOM.idFromName("a")) }
			}`, top, version)}
}

type roomState struct {
	Version int `json:"version"`
	Count   int `json:"count"`
}

func mustDeploy(t *testing.T, c *nodetest.Cluster, u *deploy.Upload, percent int) *deploy.Result {
	t.Helper()
	r, err := deploy.Deploy(t.Context(), c.Client(), u, deploy.Options{Percent: &percent})
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func inRoom[R any](t *testing.T, c *nodetest.Cluster, key, method string, arg any) R {
	t.Helper()
	got, err := actor.Call[R](t.Context(), c.Client().Object("Room", key), method, arg)
	if err != nil {
		t.Fatal(err)
	}
	return got
}

func wantRoom(t *testing.T, c *nodetest.Cluster, key string, version, count int) {
	t.Helper()
	if got := inRoom[roomState](t, c, key, "add", nil); got != (roomState{version, count}) {
		t.Fatalf("Room/%s: got %+v, want version %d and count %d", key, got, version, count)
	}
}

func wantRefusal(t *testing.T, err error, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if err == nil || !strings.Contains(err.Error(), text) {
			t.Fatalf("got %v, want %q", err, text)
		}
	}
}

func storedFiles(t *testing.T, c *nodetest.Cluster) int {
	t.Helper()
	page, err := operator(c).Objects(t.Context(), ops.ObjectsRequest{Class: rights.ClassFile})
	if err != nil {
		t.Fatal(err)
	}
	return len(page.Objects)
}

func TestWorkersWithoutAWorkerChangeNothing(t *testing.T) {
	virtual(t, func(t *testing.T) {
		c := (&nodetest.Workers{Classes: []actor.Class{stock.Counter()}}).Start(t, 1)
		for range 2 { // before the first table, perhaps, and after it
			err := c.Client().Object("Room", "a").Call(t.Context(), "add", nil, nil)
			if !errors.Is(err, actor.ErrUnknownClass) || !strings.Contains(err.Error(),
				"it has Counter") ||
				strings.Contains(err.Error(), "Ringfence") {
				t.Errorf("got %v", err)
			}
			time.Sleep(2 * time.Second)
		}
		if text := exportText(t, c); text != "" {
			t.Errorf("the export has %s", text)
		}
		b, err := c.Client().Request(t.Context(), "", "classes", []byte("{}"))
		if err != nil || bytes.Count(b, []byte(`"class":`)) != 1 {
			t.Errorf("classes: %s, %v", b, err)
		}
		if s, err := operator(c).Inspect(t.Context(), deploy.TableID.String()); err != nil ||
			s.Active {
			t.Errorf("the table: %+v, %v", s, err)
		}
	})
}

func TestWorkersAreOrdinaryObjects(t *testing.T) {
	virtual(t, func(t *testing.T) {
		w := &nodetest.Workers{Bucket: bucket.NewMemory(), Classes: []actor.Class{stock.Counter()}}
		c, ctx := w.Start(t, 1), t.Context()

		// The node's first poll may come before the table has an owner, and nothing wakes it from
		// the pause before its retry. A deployment must wake all later ones.
		time.Sleep(time.Second / 2) // virtual
		began := time.Now()
		if r := mustDeploy(t, c, roomProject(1, ""), 100); r.Classes["Room"] != "Room" ||
			r.Sent != 2 || time.Since(began) > 100*time.Millisecond {
			t.Fatalf("after %v: %+v", time.Since(began), r)
		}
		wantRoom(t, c, "a", 1, 1)
		moment := mustMoment(t, c)
		wantRoom(t, c, "a", 1, 2)
		mustRewind(t, c, "Room", "a", moment, "")
		wantRoom(t, c, "a", 1, 2)
		if names, err := operator(c).ScriptClasses(ctx); fmt.Sprint(names) != "[Room]" {
			t.Errorf("classes: %v, %v", names, err)
		}
		page, err := operator(c).Objects(ctx, ops.ObjectsRequest{Class: "Room"})
		if err != nil || len(page.Objects) != 1 || len(page.Serving) != 1 {
			t.Errorf("objects: %+v, %v", page, err)
		}
		if h, err := operator(c).Health(ctx); err != nil ||
			strings.Contains(fmt.Sprintf("%+v", h), "class") {
			t.Errorf("doctor: %+v, %v", h, err)
		}

		// The two classes of the cluster take no call and no change.
		for _, class := range []string{rights.ClassTable, rights.ClassFile} {
			for _, method := range []string{"deploy", "Alarm", "message.Put", "socket.open"} {
				err := c.Node(0).Client().Object(class, "table").Call(ctx, method, nil, nil)
				if !errors.Is(err, actor.ErrForbidden) {
					t.Errorf("%s.%s: %v", class, method, err)
				}
			}
			wantRefusal(t, operator(c).Delete(ctx, ops.DeleteRequest{Object: class + "/table"}),
				"cannot delete")
			_, err := c.Client().Rewind(ctx, class, "table", moment, nil)
			wantRefusal(t, err, "use deploy or rollback")
		}
		all := exportText(t, c)
		mustDeploy(t, c, roomProject(2, ""), 100)
		wantRoom(t, c, "a", 2, 3)
		if n := importText(t, c, all, ops.Replace, false); n.Failed != 1 || n.Held != 0 {
			t.Errorf("import --replace: %+v", n)
		}
		wantRoom(t, c, "a", 2, 3)

		// A deleted class is no longer served, so that its objects can be deleted.
		gone := &deploy.Upload{Worker: "chat", Code: []byte("export default {}"),
			Migrations: roomProject(0, "").Migrations}
		_, err = deploy.Deploy(ctx, c.Client(), gone, deploy.Options{})
		wantRefusal(t, err, `"deleted_classes": ["Room"]`)
		gone.Migrations = append(gone.Migrations, plan.Migration{Tag: "v2",
			Deleted: []string{"Room"}})
		if r := mustDeploy(t, c, gone, 100); fmt.Sprint(r.Deleted) != "[Room]" {
			t.Errorf("got %+v", r)
		}
		err = c.Client().Object("Room", "a").Call(ctx, "add", nil, nil)
		if !errors.Is(err, actor.ErrUnknownClass) {
			t.Errorf("got %v", err)
		}
		if err := operator(c).Delete(ctx, ops.DeleteRequest{Object: "Room/a",
			Unserved: true}); err != nil {
			t.Error(err)
		}
	})
}

func TestSecretsOfWorkers(t *testing.T) {
	virtual(t, func(t *testing.T) {
		c, ctx := new(nodetest.Workers).Start(t, 1), t.Context()
		put := func(value string) error {
			_, err := deploy.PutSecret(ctx, c.Client(), "chat", "KEY", value, deploy.Options{})
			return err
		}
		u := roomProject(1, `if (env.KEY.startsWith("bad")) throw new Error("not " + env.KEY)`)
		u.Required = []string{"KEY"}
		_, err := deploy.Deploy(ctx, c.Client(), u, deploy.Options{})
		wantRefusal(t, err, "cannot deploy chat", "requires the secret KEY")
		if err := put("hush\r\n1"); err != nil {
			t.Fatal(err)
		}
		mustDeploy(t, c, u, 100)
		err = put("bad hush")
		wantRefusal(t, err, "cannot load it", "not [secret KEY]")
		if got := inRoom[string](t, c, "a", "secret", nil); got != "hush\r\n1" {
			t.Errorf("got %q", got)
		}
		if err := put("hush 2"); err != nil || inRoom[string](t, c, "a", "secret",
			nil) != "hush 2" {
			t.Errorf("the secret has not changed: %v", err)
		}
		_, err = deploy.DeleteSecret(ctx, c.Client(), "chat", "KEY", deploy.Options{})
		wantRefusal(t, err, "requires the secret KEY")
		table, reports, err := deploy.List(ctx, c.Client())
		shown, _ := json.Marshal(table)
		if err != nil || table.Head.Number != 3 || len(reports) != 1 || reports[0].Number != 3 ||
			strings.Contains(string(shown)+c.LogOf(0), "hush") {
			t.Errorf("%s, %v, %v\n%s", shown, reports, err, c.LogOf(0))
		}
	})
}

// The IDs that objects have stored must work wherever the objects go.
func TestIDsOfWorkersTravel(t *testing.T) {
	slowtest.Only(t)
	virtual(t, func(t *testing.T) {
		w := &nodetest.Workers{Bucket: bucket.NewMemory()}
		c, ctx := w.Start(t, 1), t.Context()
		_, err := deploy.Deploy(ctx, c.Client(), roomProject(1, ""),
			deploy.Options{Secrets: map[string]string{"KEY": "hush"}})
		if err != nil {
			t.Fatal(err)
		}
		wantRoom(t, c, "a", 1, 1)
		id := inRoom[string](t, c, "a", "id", nil)
		check := func(how string, c *nodetest.Cluster, version int, secret string) {
			t.Helper()
			wantRoom(t, c, "a", version, 2)
			if !inRoom[bool](t, c, "b", "isA", id) ||
				inRoom[string](t, c, "b", "secret", nil) != secret {
				t.Errorf("%s: the ID or the secret differs", how)
			}
			c.Kill(0)
		}

		session := c.StartSession(overlay.Config{})
		_, err = deploy.Deploy(ctx, session.Client(), roomProject(2, ""), deploy.Options{Dev: true})
		if err != nil {
			t.Fatal(err)
		}
		check("dev --from", session, 2, "")

		var forReader strings.Builder
		asReader := actor.WithCaller(ctx, actor.Principal{Role: "reader", Name: "ann"})
		for l, err := range operator(c).Export(asReader, ops.ExportOptions{}) {
			if err != nil || bytes.Contains(l.JSON, []byte("hush")) ||
				strings.HasPrefix(l.Object, rights.ClassFile) {
				t.Fatalf("a reader gets %s, %v", l.JSON, err)
			}
			fmt.Fprintf(&forReader, "%s\n", l.JSON)
		}
		if n := importText(t, c, forReader.String(), ops.Replace, false); n.Failed != 0 {
			t.Errorf("into the same cluster: %+v", n)
		}
		other := new(nodetest.Workers).Start(t, 1)
		importText(t, other, forReader.String(), ops.Refuse, false)
		mustDeploy(t, other, roomProject(3, ""), 100)
		check("a reader's export", other, 3, "")

		other = new(nodetest.Workers).Start(t, 1)
		var forAdmin strings.Builder
		for _, l := range exportAll(t, operator(c), ops.ExportOptions{Secrets: true}) {
			fmt.Fprintf(&forAdmin, "%s\n", l.JSON)
		}
		importText(t, other, forAdmin.String(), ops.Refuse, false)
		time.Sleep(2 * time.Second) // until it has asked for the table
		check("an admin's export", other, 1, "hush")

		mustMoment(t, c)
		c.Kill(0)
		check("a backup", new(nodetest.Workers).Restore(t,
			restore.Config{Bucket: w.Bucket, Settings: restore.Settings{Shards: 2}}), 1, "hush")
	})
}

// interrupter fails all requests from the n-th on. That one arrives, but its response is lost.
type interrupter struct {
	deploy.Sender
	left chan struct{}
	stop context.CancelFunc
}

func interrupt(ctx context.Context, s deploy.Sender, n int) (context.Context, *interrupter) {
	ctx, stop := context.WithCancel(ctx)
	i := &interrupter{s, make(chan struct{}, n), stop}
	for range n {
		i.left <- struct{}{}
	}
	return ctx, i
}

func (i *interrupter) Request(ctx context.Context, to, name string, body []byte) ([]byte, error) {
	select {
	case <-i.left:
		b, err := i.Sender.Request(ctx, to, name, body)
		if len(i.left) > 0 {
			return b, err
		}
	default:
	}
	i.stop()
	return nil, errors.New("the sender has died")
}

func TestInterruptedDeploysChangeNothingOrAll(t *testing.T) {
	slowtest.Only(t)
	virtual(t, func(t *testing.T) {
		c := new(nodetest.Workers).Start(t, 1)
		mustDeploy(t, c, roomProject(0, ""), 100)
		running, kept, doubts := 0, 1, 0
		for n, done := 1, false; !done; n++ {
			ctx, sender := interrupt(t.Context(), c.Client(), n)
			_, err := deploy.Deploy(ctx, sender, roomProject(n, ""), deploy.Options{})
			time.Sleep(10 * time.Millisecond)
			got := inRoom[roomState](t, c, "a", "add", nil)
			switch doubt := errors.Is(err, deploy.ErrInDoubt); {
			case got.Version == n && (err == nil || doubt):
				running, kept = n, kept+1
				done = !doubt
				if doubt {
					doubts++
				}
			case got.Version != running || err == nil || n > 50:
				t.Fatalf("after %d requests: %v, and version %d runs", n, err, got.Version)
			}
		}
		if doubts == 0 {
			t.Error("no response to a switch was lost")
		}

		// The files of the others go, and those of versions that are kept stay.
		before := storedFiles(t, c)
		for range 3 {
			c.Skip(time.Hour)
			time.Sleep(3 * time.Second)
		}
		if got := storedFiles(t, c); got != 2*kept || before <= got {
			t.Errorf("%d of %d files are left for %d versions", got, before, kept)
		}
		if _, err := deploy.Rollback(t.Context(), c.Client(), "chat", "",
			deploy.Options{}); err != nil {
			t.Error(err)
		}
	})
}

func TestGatewaysFollowDeployments(t *testing.T) {
	slowtest.Only(t)
	virtual(t, func(t *testing.T) {
		c := new(nodetest.Workers).Start(t, 1)
		ctx, stop := context.WithCancel(t.Context())
		defer stop()
		gateway := deploy.NewFollower(nil)
		go gateway.Run(ctx, c.Client())
		pick := func(host, key string) *program.Program {
			r := httptest.NewRequest("GET", "http://"+host+"/", nil)
			r.Header.Set("Cloudflare-Workers-Version-Key", key)
			return gateway.Pick(r)
		}
		if p := pick("a", ""); p != nil {
			t.Fatalf("got %+v", p)
		}
		large := bytes.Repeat([]byte("0123456789"), 250_000)
		u := roomProject(1, "")
		u.Assets = &deploy.Assets{Files: map[string][]byte{"/large": large, "/empty": {}}}
		first := mustDeploy(t, c, u, 100)
		stable := pick("a", "")
		for path, want := range u.Assets.Files {
			if got, err := gateway.File(ctx, stable.Assets.Files[path]); err != nil ||
				!bytes.Equal(got, want) {
				t.Errorf("%s: %d bytes, %v", path, len(got), err)
			}
		}
		u.Code = roomProject(2, "").Code
		if r := mustDeploy(t, c, u, 50); r.Sent != 2 {
			t.Errorf("%d files were sent", r.Sent)
		}
		shop := &deploy.Upload{Worker: "shop", Code: []byte("export default {}")}
		_, err := deploy.Deploy(ctx, c.Client(), shop, deploy.Options{Hosts: []string{"shop.test"}})
		if err != nil || pick("Shop.test:8080", "").Worker != "shop" {
			t.Fatal(err)
		}
		var old int
		for i := range 100 {
			if p := pick("a", fmt.Sprint(i)); p != pick("b", fmt.Sprint(i)) {
				t.Fatal("a key has two versions")
			} else if p == stable { // the same pointer: its isolates and objects stay
				old++
			}
		}
		if old < 30 || old > 70 {
			t.Errorf("%d of 100 keys have the old version", old)
		}
		table, reports, err := deploy.List(ctx, c.Client())
		if err != nil || len(reports) != 2 || len(plan.Behind(reports, 3)) > 0 {
			t.Fatalf("%+v, %v", reports, err)
		}
		back, err := deploy.Download(ctx, c.Client(), "chat",
			table.Workers["chat"].Version(first.Version))
		if err != nil {
			t.Fatal(err)
		}
		back.Exports = u.Exports
		if r := mustDeploy(t, c, back, 100); r.Version != first.Version || r.Sent != 0 {
			t.Errorf("a download is another version: %+v", r)
		}
	})
}

func TestDeployNeedsWorkersOnAllNodes(t *testing.T) {
	virtual(t, func(t *testing.T) {
		c := (&nodetest.Workers{Without: map[string]bool{"10.0.0.2:7420": true}}).Start(t, 2)
		_, err := deploy.Deploy(t.Context(), c.Client(), roomProject(1, ""), deploy.Options{})
		wantRefusal(t, err, c.Node(1).ID().String(), "10.0.0.2:7420", "--workers", "cmd/workers")
		if slices.Contains(strings.Fields(err.Error()), c.Node(0).ID().String()) ||
			exportText(t, c) != "" {
			t.Errorf("got %v", err)
		}
	})
}
