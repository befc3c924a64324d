package node

import (
	"bytes"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/node/access"
	"github.com/ringfence/ringfence/node/deploy"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/transport"
	"github.com/ringfence/ringfence/transport/client"
	"github.com/ringfence/ringfence/transport/secure"
	"github.com/ringfence/ringfence/transport/tcp"
)

func TestWhoMayReadCodeAndSecrets(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	authority, ctx := t.TempDir(), t.Context()
	if err := secure.NewAuthority(authority, "shop", time.Hour); err != nil {
		t.Fatal(err)
	}
	issue := func(role string) string {
		out, id := t.TempDir(), secure.Identity{Principal: tcp.Principal{Role: role, Name: "one"}}
		if err := secure.Issue(authority, out, id, time.Hour); err != nil {
			t.Fatal(err)
		}
		return out
	}
	cfg := quietConfig(t, t.TempDir())
	cfg.TLS, cfg.Shards = issue(tcp.RoleNode), 2
	cfg.wired().Workers = deploy.NewFollower(cfg.Logger)
	n := launch(t, cfg)
	waitServing(t, n)
	as := map[string]*client.Client{}
	for _, role := range secure.Roles {
		c, err := client.Dial(ctx, []string{n.Addr()},
			&client.Options{TLS: issue(role), Logger: slog.New(slog.DiscardHandler)})
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		as[role] = c
	}
	u := &deploy.Upload{Worker: "chat", Code: []byte("hush"),
		Bindings: map[string]string{"R": "Room"}}
	u.Exports.Classes = []string{"Room"}
	o := deploy.Options{By: "somebody else", Secrets: map[string]string{"KEY": "hush"}}
	if _, err := deploy.Deploy(ctx, as[tcp.RoleAdmin], u, o); err != nil {
		t.Fatal(err)
	}
	table, _, err := deploy.List(ctx, as[tcp.RoleReader])
	if err != nil || table.Workers["chat"].Versions[0].By != "admin/one" ||
		strings.Contains(fmt.Sprint(table.Workers["chat"]), "hush") {
		t.Fatalf("a reader's list: %+v, %v", table, err)
	}
	v := &table.Workers["chat"].Versions[0]

	// Each claims to be an admin.
	ctx = actor.WithCaller(ctx, actor.Principal{Role: tcp.RoleAdmin})
	for role, c := range as {
		want := func(what string, err error, rights ...access.Right) {
			t.Helper()
			allowed := true
			for _, r := range rights {
				allowed = allowed && r.Allows(role)
			}
			if allowed && err != nil || !allowed &&
				transport.CodeOf(err) != transport.CodeForbidden {
				t.Errorf("%s by %s: %v", what, role, err)
			}
		}
		_, err := deploy.Download(ctx, c, "chat", v)
		want("download", err, access.Code)
		_, err = deploy.PutSecret(ctx, c, "chat", "KEY", "hush", deploy.Options{})
		want("secret", err, access.Change)
		operator := ops.At(c, n.Addr())
		for _, object := range []string{deploy.TableID.String(),
			access.ClassFile + "/" + v.Manifest} {
			_, err = operator.Storage(ctx, ops.StorageRequest{Object: object})
			want("storage", err, access.See, access.Code)
			_, err = operator.Inspect(ctx, object)
			want("inspect", err, access.See, access.Code)
		}
		err = c.Object(access.ClassTable, "table").Call(ctx, "deploy", nil, nil)
		if e, ok := err.(*actor.Error); !ok || e.Code != actor.CodeForbidden {
			t.Errorf("a call by %s: %v", role, err)
		}
	}

	// Neither a cursor within the table nor another name in the body gets a reader more.
	reader, shard := as[tcp.RoleReader], n.known.Ring().ShardOf(access.ClassTable, "table")
	export := func(after string) ([]byte, error) {
		return reader.Request(ctx, "", "export", fmt.Appendf(nil, `{"shard":%d,"after":%s}`,
			shard, after))
	}
	if b, err := export(`{}`); err != nil || bytes.Contains(b, []byte("hush")) ||
		!bytes.Contains(b, []byte(`"no_code":true`)) {
		t.Errorf("export: %s, %v", b, err)
	}
	b, err := export(`{"class":"RingfenceWorkers","key":"table","from":"p"}`)
	if transport.CodeOf(err) != transport.CodeGone {
		t.Errorf("export within the table: %s, %v", b, err)
	}
	body, _ := actor.Marshal(map[string]string{"name": "workers.table"})
	if b, err := reader.Request(ctx, "", "workers.list", body); err != nil ||
		bytes.Contains(b, []byte("hush")) {
		t.Errorf("list: %q, %v", b, err)
	}
}
