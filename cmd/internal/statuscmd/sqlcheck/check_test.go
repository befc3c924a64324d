package sqlcheck

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/actor/sqlite"
	"github.com/ringfence/ringfence/actor/sqlite/pagefile"
	"github.com/ringfence/ringfence/actor/stock"
	"github.com/ringfence/ringfence/node/nodetest"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/transport"
)

type bank struct {
	state *actor.State
	db    *sqlite.DB
}

// Fill adds accounts of about 1 KB.
func (b *bank) Fill(ctx context.Context, n int) error {
	_, err := b.db.Exec(ctx, `WITH RECURSIVE c(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM c
		WHERE i < ?) INSERT INTO account (note) SELECT printf('%.900c', 'x') FROM c`, n)
	return err
}

// Harm overwrites the last page with the one before it.
func (b *bank) Harm(ctx context.Context) error {
	f := pagefile.New(ctx, hosting.Pages(b.state))
	if err := f.Begin(); err != nil {
		return err
	}
	page := make([]byte, pagefile.PageSize)
	_, readErr := f.ReadAt(page, f.Size()-2*pagefile.PageSize)
	_, writeErr := f.WriteAt(page, f.Size()-pagefile.PageSize)
	_, err := f.Flush()
	return errors.Join(readErr, writeErr, err)
}

// rig is a cluster whose responses a test can change.
type rig struct {
	*nodetest.Cluster
	t        *testing.T
	operator *ops.Client
	woken    atomic.Int32
	// beforePages may fail a request for pages.
	beforePages func(ops.PagesRequest) error
}

func startRig(t *testing.T, nodes int) *rig {
	r := &rig{t: t, beforePages: func(ops.PagesRequest) error { return nil }}
	open := func(ctx context.Context, s *actor.State) (*bank, error) {
		r.woken.Add(1)
		db, err := sqlite.Open(ctx, s, `CREATE TABLE account (id INTEGER PRIMARY KEY, note TEXT)`)
		return &bank{s, db}, err
	}
	r.Cluster = nodetest.Start(t, nodes, stock.Counter(), actor.Define("Bank", open),
		actor.Define("Till", open))
	r.operator = ops.New(r.Client(), []string{r.Node(0).Addr()}, 10*time.Second)
	return r
}

// Objects has short pages, so that cursors cross the borders of classes.
func (r *rig) Objects(ctx context.Context, q ops.ObjectsRequest) (*ops.Objects, error) {
	q.Limit = 2
	return r.operator.Objects(ctx, q)
}

func (r *rig) Pages(ctx context.Context, q ops.PagesRequest) (*ops.Pages, error) {
	if err := r.beforePages(q); err != nil {
		return nil, err
	}
	return r.operator.Pages(ctx, q)
}

// InspectWith has short pages too.
func (r *rig) InspectWith(ctx context.Context, q ops.InspectRequest) (*ops.Inspection, error) {
	q.Limit = 1
	return r.operator.InspectWith(ctx, q)
}

func (r *rig) call(object, method string, argument any) {
	r.t.Helper()
	class, key, _ := strings.Cut(object, "/")
	if err := r.Client().Object(class, key).Call(r.t.Context(), method, argument, nil); err != nil {
		r.t.Fatal(err)
	}
}

// want checks the cluster, and compares a summary of the report.
func (r *rig) want(summary string) *Report {
	r.t.Helper()
	report := checkCluster(r.t.Context(), r)
	got := fmt.Sprintf("%d of %d", report.Checked, report.Objects)
	for _, f := range report.Damaged {
		got += ", damaged " + f.Object + strings.Join(append([]string{""}, f.Facet.Names()...), " ")
	}
	for _, f := range report.Unchecked {
		got += ", unchecked " + f.Object
	}
	if report.Incomplete != "" {
		got += ", incomplete"
	}
	if report.OK {
		got += ", ok"
	}
	if got != summary {
		r.t.Fatalf("got %q, want %q: %+v", got, summary, report)
	}
	return report
}

func checkCluster(ctx context.Context, c Cluster) *Report {
	driver, _ := pagefile.FindDriver() // package sqlite is linked
	return Check(ctx, c, driver, func(int, int) {})
}

func TestDamagedDatabasesAreNamed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := startRig(t, 1)
		r.want("0 of 0, ok")
		r.call("Counter/a", "Increment", 1)
		for _, object := range []string{"Bank/a", "Bank/b/c", "Bank/z", "Till/a"} {
			r.call(object, "Fill", 20)
		}
		r.want("4 of 5, ok")

		r.call("Bank/b/c", "Harm", nil)
		r.call("Till/a", "Harm", nil)
		r.Stop(0)
		r.Restart(0)
		r.woken.Store(0)
		r.want("4 of 5, damaged Bank/b/c, damaged Till/a")
		if n := r.woken.Load(); n > 0 {
			t.Errorf("the check has woken %d objects", n)
		}

		r.Update(0, stock.Counter()) // the classes are gone, and their data stays
		r.want("4 of 5, damaged Bank/b/c, damaged Till/a")
	})
}

func TestDatabasesOfFacetsAreChecked(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := startRig(t, 1)
		r.call("Bank/good", "Fill", 20)
		r.call("Bank/bad", "Fill", 20)
		r.call("Bank/bad", "Harm", nil)
		facet := func(from string, path ...string) ops.ExportedFacet {
			p, err := r.operator.Pages(t.Context(), ops.PagesRequest{Object: from})
			if err != nil {
				t.Fatal(err)
			}
			return ops.ExportedFacet{Path: ops.NewFacetPath(path), Pages: p.Pages}
		}
		line, _ := json.Marshal(ops.Exported{Object: "Room/a", Facets: []ops.ExportedFacet{
			facet("Bank/good", "a"), facet("Bank/bad", "b", "c"), facet("Bank/good", "d")}})
		err := r.operator.Change(t.Context(), ops.ChangeRequest{Object: "Room/a", Line: line})
		if err != nil {
			t.Fatal(err)
		}
		r.want("5 of 3, damaged Bank/bad, damaged Room/a b c")
	})
}

func TestUnreadableDatabaseIsNotCalledDamaged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := startRig(t, 1)
		r.call("Bank/a", "Fill", 20)
		r.call("Bank/b", "Fill", 20)
		r.beforePages = func(q ops.PagesRequest) error {
			if q.Object == "Bank/a" {
				return transport.Refuse(transport.CodeOther, "input/output error")
			}
			return nil
		}
		report := r.want("1 of 2, unchecked Bank/a")
		if got := report.Unchecked[0].Error; !strings.Contains(got, "input/output error") {
			t.Errorf("the cause is %q", got)
		}
	})
}

func TestReplicasDoNotStandInForOwners(t *testing.T) {
	slowtest.Only(t)
	synctest.Test(t, func(t *testing.T) {
		r := startRig(t, 3)
		r.call("Bank/a", "Fill", 20)
		r.Kill(1)
		r.want("1 of 1, ok")

		r.beforePages = func(ops.PagesRequest) error {
			r.Kill(2)
			<-time.After(10 * time.Second) // until the leases have ended
			return nil
		}
		r.want("0 of 1, unchecked Bank/a")
		r.want("0 of 0, incomplete")
	})
}

func TestLargeDatabaseIsCheckedAsOfOneMoment(t *testing.T) {
	slowtest.Only(t)
	dir := t.TempDir()
	t.Setenv("TMPDIR", dir)
	t.Setenv("TMP", dir)
	synctest.Test(t, func(t *testing.T) {
		r := startRig(t, 1)
		for range memoryBytes>>21 + 4 {
			r.call("Bank/a", "Fill", 2048)
		}

		isLost := false
		r.beforePages = func(q ops.PagesRequest) error {
			if q.View != "" && !isLost {
				isLost = true
				return transport.Refuse(transport.CodeGone, "the view has ended")
			}
			return r.Client().Object("Bank", "a").Call(t.Context(), "Fill", 10, nil)
		}
		r.want("1 of 1, ok")

		r.beforePages = func(ops.PagesRequest) error { return nil }
		r.call("Bank/a", "Harm", nil)
		r.want("1 of 1, damaged Bank/a")
		if left, _ := filepath.Glob(filepath.Join(dir, "ringfence-verify-*")); len(left) > 0 {
			t.Errorf("temporary files remain: %q", left)
		}

		if err := os.RemoveAll(dir); err != nil {
			t.Fatal(err)
		}
		r.want("0 of 1, unchecked Bank/a")
	})
}

// silentCluster lists many objects, and then answers no more.
type silentCluster struct{ Cluster }

func (silentCluster) Objects(context.Context, ops.ObjectsRequest) (*ops.Objects, error) {
	page := new(ops.Objects)
	for i := range ops.ObjectsDefault {
		page.Objects = append(page.Objects, ops.Object{Object: fmt.Sprint("Bank/", i)})
	}
	return page, nil
}

func (silentCluster) Pages(context.Context, ops.PagesRequest) (*ops.Pages, error) {
	return nil, context.DeadlineExceeded
}

func TestCheckGivesUpOnASilentCluster(t *testing.T) {
	r := checkCluster(t.Context(), silentCluster{})
	if r.OK || r.Incomplete == "" || len(r.Damaged) > 0 || r.Objects > maxUnanswered+checksAtOnce {
		t.Errorf("%+v", r)
	}
}

func TestInterruptedCheckDoesNotPass(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if r := checkCluster(ctx, silentCluster{}); r.OK || r.Incomplete == "" {
		t.Errorf("%+v", r)
	}
}
