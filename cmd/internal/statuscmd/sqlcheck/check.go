package sqlcheck

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/sqlite/pagefile"
	"github.com/ringfence/ringfence/node/access"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/transport"
)

// Report is the result of a check.
type Report struct {
	// OK says that all objects were listed, and that all of their databases are intact.
	OK        bool      `json:"ok"`
	Objects   int       `json:"objects"` // visited, with or without a database
	Checked   int       `json:"checked"` // databases, intact or damaged
	Bytes     int64     `json:"bytes"`   // of the checked databases
	Damaged   []Finding `json:"damaged"`
	Unchecked []Finding `json:"unchecked"`
	// Incomplete says why the check has ended before it has visited all objects.
	Incomplete string `json:"incomplete,omitempty"`
}

// Finding is an object whose database is damaged, or could not be checked.
type Finding struct {
	Object   string        `json:"object"` // Class/Key
	Facet    ops.FacetPath `json:"facet,omitempty"`
	Name     string        `json:"name,omitempty"`     // of a D1 database; the command adds it
	Problems []string      `json:"problems,omitempty"` // in SQLite's words, at most about 100
	Error    string        `json:"error,omitempty"`    // why it could not be checked
}

// Cluster is the part of [ops.Client] that a check uses.
type Cluster interface {
	Objects(context.Context, ops.ObjectsRequest) (*ops.Objects, error)
	Pages(context.Context, ops.PagesRequest) (*ops.Pages, error)
	InspectWith(context.Context, ops.InspectRequest) (*ops.Inspection, error)
}

const (
	checksAtOnce = 8
	// maxUnanswered is after how many unanswered objects in a row a check gives up. Each takes a
	// whole timeout, so a cluster that has stopped would otherwise keep the command for hours.
	maxUnanswered = 2 * checksAtOnce
)

// checker is one run of Check.
type checker struct {
	cluster Cluster
	driver  pagefile.Driver
	// large is held while a database is in a temporary file, so that the disk needs room for one.
	large sync.Mutex

	mu         sync.Mutex
	report     Report
	unanswered int
	progress   func(objects, databases int)
}

// Check checks all databases of a cluster. It calls progress after each object.
func Check(ctx context.Context, cluster Cluster, driver pagefile.Driver,
	progress func(objects, databases int)) *Report {
	c := &checker{cluster: cluster, driver: driver, progress: progress,
		report: Report{Damaged: []Finding{}, Unchecked: []Finding{}}}
	r := &c.report
	if err := c.checkAll(ctx); err != nil {
		r.Incomplete = err.Error()
	}

	byObject := func(a, b Finding) int { return cmp.Compare(a.Object, b.Object) }
	slices.SortStableFunc(r.Damaged, byObject)
	slices.SortStableFunc(r.Unchecked, byObject)
	r.OK = r.Incomplete == "" && len(r.Damaged) == 0 && len(r.Unchecked) == 0
	return r
}

func (c *checker) checkAll(ctx context.Context) error {
	for q := (ops.ObjectsRequest{AllClasses: true}); ; {
		page, err := c.cluster.Objects(ctx, q)
		if e, refused := transport.Answer(err); refused && e.Code == transport.CodeOther &&
			!transport.Transient(err) {
			err = fmt.Errorf("%w; if the nodes run 0.7.0 or older, upgrade them first", err)
		} else if err == nil && page.Copied > 0 {
			err = errors.New("some shards have no owner; run `doctor`")
		}
		if err != nil {
			return fmt.Errorf("cannot list the objects: %w", err)
		}

		if err := c.checkPage(ctx, page.Objects); err != nil || page.Cursor == "" {
			return err
		}
		q.Cursor = page.Cursor
	}
}

func (c *checker) checkPage(ctx context.Context, objects []ops.Object) error {
	group, running := errgroup.WithContext(ctx)
	group.SetLimit(checksAtOnce)
	for _, o := range objects {
		// Deployments have no database, and only admins may read them.
		if id, _ := actor.ParseID(o.Object); access.Reserved(id.Class) {
			continue
		}
		group.Go(func() error {
			if running.Err() != nil {
				return nil
			}
			return c.checkObject(running, o.Object)
		})
	}
	return cmp.Or(group.Wait(), context.Cause(ctx))
}

// checkObject checks the databases of an object and of its facets. It returns an error if the whole
// check must end.
func (c *checker) checkObject(ctx context.Context, object string) error {
	hasFacets, err := c.checkDatabase(ctx, Finding{Object: object})
	for q := (ops.InspectRequest{Object: object, Limit: ops.InspectMax}); hasFacets && err == nil; {
		i, failed := c.cluster.InspectWith(ctx, q)
		if failed == nil && i.Owner == nil {
			failed = errUnanswered
		}
		if failed != nil {
			return c.record(ctx, Finding{Object: object}, false, 0,
				fmt.Errorf("cannot list its facets: %w", failed))
		}

		for _, f := range i.Facets {
			if f.Database > 0 && err == nil {
				_, err = c.checkDatabase(ctx, Finding{Object: object, Facet: f.Path})
			}
		}
		q.FacetCursor = i.FacetCursor
		hasFacets = q.FacetCursor != ""
	}
	return err
}

// checkDatabase checks the database that f names, if there is one, and records the result.
// hasFacets says that facets below it have databases.
func (c *checker) checkDatabase(ctx context.Context, f Finding) (hasFacets bool, _ error) {
	q := ops.PagesRequest{Object: f.Object, Facet: f.Facet}
	s, err := download(ctx, c.cluster, q, memoryBytes)
	if errors.Is(err, errLarge) {
		c.large.Lock()
		defer c.large.Unlock()
		s, err = download(ctx, c.cluster, q, anySize) // anew: the wait may outlast a view
	}
	if err != nil {
		return false, c.record(ctx, f, len(f.Facet) == 0, 0, err)
	}
	defer s.close()

	if s.head != nil {
		f.Problems, err = c.driver.Check(ctx, s)
	}
	return s.hasFacets, c.record(ctx, f, len(f.Facet) == 0, pagefile.SizeOf(s.head), err)
}

// record adds a result to the report. isFirst says that it is the object's first, and size is 0 if
// there is no database. It returns an error if the check must end.
func (c *checker) record(ctx context.Context, f Finding, isFirst bool, size int64,
	err error) error {
	if err != nil && ctx.Err() != nil { // the report says that it is incomplete
		return context.Cause(ctx)
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	r := &c.report
	if isFirst {
		r.Objects++
	}
	switch {
	case err != nil:
		r.Unchecked = append(r.Unchecked,
			Finding{Object: f.Object, Facet: f.Facet, Error: err.Error()})
	case size > 0:
		r.Checked++
		r.Bytes += size
	}
	if len(f.Problems) > 0 {
		r.Damaged = append(r.Damaged, f)
	}
	c.progress(r.Objects, r.Checked)

	if !errors.Is(err, errUnanswered) {
		c.unanswered = 0
	} else if c.unanswered++; c.unanswered >= maxUnanswered {
		return errors.New("cannot continue: the cluster has stopped answering; run `doctor`")
	}
	return nil
}
