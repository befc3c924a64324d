package movecmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"sync"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/cmd/internal/backupcmd/convert"
	"github.com/ringfence/ringfence/cmd/internal/movecmd/movedata"
	"github.com/ringfence/ringfence/cmd/internal/movecmd/movedir"
	"github.com/ringfence/ringfence/node/deploy"
	"github.com/ringfence/ringfence/node/ops"
)

// placer stores or checks the objects and the databases of an upload.
type placer struct {
	*upload
	secrets map[string][]byte // of the classes that have one, by their names in the cluster
	given   map[string]string // the names of unnamedFile, by label
	taken   map[string]string // the label that each class and name of given belongs to
	exports chan *convert.Export

	placesMu sync.Mutex
	renames  []rename
	places   map[actor.ID]bool // for a check: the objects that belong to the old home's
}

// object is an object or a database on its way through an upload.
type object struct {
	store store
	record
	label   string
	history *movedir.History
	want    *content

	old actor.ID // the object of its old ID; zero if it has none
	at  actor.ID // where the old ID leads; zero if it leads nowhere yet
	to  actor.ID // where it belongs
}

func (u *upload) placeObjects(ctx context.Context, stores []store) (err error) {
	p := &placer{upload: u, exports: make(chan *convert.Export), places: map[actor.ID]bool{}}
	u.objects.hasData = map[string]bool{}
	if err := p.nameClasses(ctx, stores); err != nil {
		return err
	}
	if err := p.loadGivenNames(stores); err != nil {
		return err
	}

	placeAll := func(ctx context.Context) error {
		return each(ctx, uploadWorkers, p.listObjects(stores),
			func(ctx context.Context, o *object) error {
				return p.settle(ctx, o.label, p.placeObject(ctx, o))
			})
	}
	if u.onlyChecks {
		if err := placeAll(ctx); err != nil {
			return err
		}
		return p.findExtraObjects(ctx, stores)
	}

	isWhole, err := p.importAll(ctx, placeAll)
	if err == nil && isWhole {
		err = cmp.Or(p.noteArrivals(stores), p.finishRenames(ctx), p.resumeDatabases(ctx, stores))
	}
	if err != nil {
		return err
	}
	return writeUnnamed(u.dir.Path, u.objects.unnamed, p.given)
}

// resumeDatabases ends the hold that the import has given them too. Their work only serves their
// stores, and a move that is given up would leave them held.
func (p *placer) resumeDatabases(ctx context.Context, stores []store) error {
	for _, s := range stores {
		if !p.hold || s.Kind != movedir.D1 {
			continue
		}
		q := ops.ResumeRequest{Scope: binding.ClassD1 + "/" + s.target}
		if _, err := p.cluster.Resume(ctx, q, nil); err != nil {
			return err
		}
	}
	return nil
}

// nameClasses sets the target of each class, and lets it accept the old IDs.
func (p *placer) nameClasses(ctx context.Context, stores []store) error {
	exports := p.project.names(movedir.Class)
	if len(exports) == 0 {
		return nil
	}
	if !p.onlyChecks {
		err := deploy.ReserveClasses(ctx, p.cluster.Conn, p.project.outline.Worker, exports)
		if err != nil {
			return err
		}
	}
	classes, err := deploy.ForeseeClasses(ctx, p.cluster.Conn, p.project.outline.Worker, exports)
	if err != nil {
		return err
	}

	p.secrets = map[string][]byte{}
	var names []string
	for i, s := range stores {
		if s.Kind == movedir.Class {
			class := classes[s.Name]
			stores[i].target = class.Name
			p.secrets[class.Name] = class.Secret
			names = append(names, class.Name)
		}
	}
	if !p.onlyChecks {
		_, err = deploy.AcceptOldIDs(ctx, p.cluster.Conn, names)
	}
	return err
}

func (p *placer) listObjects(stores []store) iter.Seq2[*object, error] {
	return func(yield func(*object, error) bool) {
		for _, s := range stores {
			isEmpty := true
			for r, err := range p.dir.Items(s.Store).All() {
				if err != nil {
					yield(nil, err)
					return
				}
				isEmpty = false
				o := &object{store: s, record: r, label: s.label(r.Key, r.Value)}
				if r.Value.Pass != p.pass {
					p.failUnfetched(o.label)
					p.notePlaces(actor.ID{Class: s.target}) // so its data is not called extra
				} else if !yield(o, nil) {
					return
				}
			}
			if isEmpty && s.Kind == movedir.D1 {
				p.failUnfetched(s.Name)
			}
		}
	}
}

func (p *placer) placeObject(ctx context.Context, o *object) (err error) {
	if o.history, err = p.histories(o.store).Get(o.Key); err != nil {
		return err
	}
	o.want, err = readDownload(movedata.Download{Dir: p.dir, Store: o.store.Store, Key: o.Key,
		Item: o.Value})
	if err != nil {
		return err
	}
	for _, err := range o.want.Lost {
		p.fail(o.label, err)
	}

	if o.store.Kind == movedir.D1 {
		o.to = actor.ID{Class: binding.ClassD1, Key: o.store.target}
	} else if err := p.locateObject(ctx, o); err != nil {
		return err
	}
	if !o.at.IsZero() && o.at != o.to {
		return p.beginRename(ctx, o)
	}

	have, err := p.readStored(ctx, o.to)
	if err != nil {
		return err
	}
	if have.isUnfinished && !p.onlyChecks {
		p.count(o.store.Kind, copied)
		return p.sendObject(ctx, o)
	}
	return p.applyVerdict(ctx, o, have)
}

func (p *placer) applyVerdict(ctx context.Context, o *object, have *content) error {
	verdict, err := p.judge(o.store, o.Key, o.label, o.want.Fingerprint, have.Fingerprint, o.history)
	if err != nil {
		return err
	}
	lacksOldID := !o.old.IsZero() && o.at.IsZero()
	// An import that was interrupted has left its alarms held, and only another one releases them.
	mayBeHeld := o.want.Alarm != nil && o.history.Upload != ""
	lacksHold := p.hold && o.want.Alarm != nil && !have.isHeld && !p.onlyAdds()
	if have.isHeld && verdict != movedata.Write {
		p.sawHold.Store(true)
	}

	switch {
	case p.onlyChecks:
		if verdict == movedata.Equal && lacksOldID {
			return errors.New("the cluster lacks its old ID")
		}
		return nil
	case verdict == movedata.Write:
		p.count(o.store.Kind, copied)
		return p.sendObject(ctx, o)
	case verdict == movedata.Equal && (mayBeHeld || lacksHold || lacksOldID && o.to == o.old):
		return p.sendObject(ctx, o)
	case verdict == movedata.Equal && movedata.NoteArrived(o.history, o.want.Digest()):
		if err := p.histories(o.store).Set(o.Key, o.history); err != nil {
			return err
		}
	}

	if verdict == movedata.Conflict || !lacksOldID || o.to == o.old {
		return nil
	}
	return p.send(ctx, func(x *convert.Export) error { return addAlias(ctx, x, o.old, o.to.Key) })
}

// sendObject stores the old home's version, and a record of its old ID if the cluster lacks one.
func (p *placer) sendObject(ctx context.Context, o *object) error {
	movedata.NoteSent(o.history, o.want.Fingerprint, p.name)
	return p.send(ctx, func(x *convert.Export) error {
		var own []ops.Entry
		if o.to == o.old {
			own = append(own, oldIDRecord(o.old.Key))
		}
		if err := p.addObject(ctx, x, o.to, o.want, own...); err != nil {
			return err
		}
		if !o.old.IsZero() && o.at.IsZero() && o.to != o.old {
			if err := addAlias(ctx, x, o.old, o.to.Key); err != nil {
				return err
			}
		}
		return p.histories(o.store).Set(o.Key, o.history)
	})
}

// send passes lines to the import once all of them are written. So an object that cannot be
// converted changes nothing.
func (p *placer) send(ctx context.Context, fill func(*convert.Export) error) error {
	x, err := convert.NewExport()
	if err != nil {
		return err
	}
	if err := fill(x); err != nil {
		return errors.Join(err, x.Close())
	}

	select {
	case p.exports <- x:
		return nil
	case <-ctx.Done():
		return errors.Join(context.Cause(ctx), x.Close())
	}
}

// importAll stores what produce sends, as one import, which holds all alarms until its end. It
// reports whether the cluster has accepted every object.
func (p *placer) importAll(ctx context.Context,
	produce func(context.Context) error) (isWhole bool, _ error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	ended := make(chan error, 1)
	go func() { ended <- produce(ctx) }()
	var produced error
	hasEnded := false

	lines := func(yield func(ops.Line, error) bool) {
		for !hasEnded {
			select {
			case x := <-p.exports:
				if !p.yieldLines(x, yield) {
					return
				}
			case produced = <-ended:
				hasEnded = true
			}
		}
		if produced != nil {
			yield(ops.Line{}, produced)
		}
	}

	o := ops.ImportOptions{Existing: ops.Replace,
		Failed: func(_ int, object string, err error) { p.fail(object, err) }}
	if p.hold {
		o.HoldSince = time.Now()
	}
	n, err := p.cluster.Import(ctx, lines, o)
	cancel()
	if !hasEnded {
		<-ended
	}

	if n.Held > 0 {
		p.say("Warning: the alarms of the objects do not fire until an upload succeeds.")
	}
	if err != nil && produced == nil {
		err = fmt.Errorf("%w; run the command again to continue", err)
	}
	return n.Failed == 0, cmp.Or(produced, err)
}

func (p *placer) yieldLines(x *convert.Export, yield func(ops.Line, error) bool) bool {
	defer x.Close()
	for l, err := range x.Lines() {
		p.addBytes(int64(len(l.JSON)))
		if !yield(l, err) {
			return false
		}
	}
	return true
}

// noteArrivals records that the cluster has all that this upload has sent.
func (p *placer) noteArrivals(stores []store) error {
	for _, s := range stores {
		histories := p.histories(s)
		for r, err := range histories.All() {
			if h := r.Value; err == nil && h.Upload == p.name {
				movedata.NoteArrived(h, h.Sent[len(h.Sent)-1])
				err = histories.Set(r.Key, h)
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// notePlaces notes objects that belong to the old home's. An empty key stands for all of a class.
func (p *placer) notePlaces(ids ...actor.ID) {
	if !p.onlyChecks {
		return
	}
	p.placesMu.Lock()
	defer p.placesMu.Unlock()
	for _, id := range ids {
		p.places[id] = true
	}
}

// findExtraObjects lists the objects with data that the old home lacks, or that its lists do.
func (p *placer) findExtraObjects(ctx context.Context, stores []store) error {
	extra := func(yield func(actor.ID, error) bool) {
		for _, s := range stores {
			q := ops.ObjectsRequest{Class: s.target}
			for more := s.Kind == movedir.Class && !p.places[actor.ID{Class: s.target}]; more; {
				page, err := p.cluster.Objects(ctx, q)
				if err != nil {
					yield(actor.ID{}, err)
					return
				}
				for _, o := range page.Objects {
					if id := (actor.ID{Class: s.target, Key: o.Key}); !p.places[id] && !yield(id, nil) {
						return
					}
				}
				q.Cursor = page.Cursor
				more = page.Cursor != ""
			}
		}
	}

	return each(ctx, uploadWorkers, extra, func(ctx context.Context, id actor.ID) error {
		have, err := p.readStored(ctx, id)
		if err == nil && have.HasData {
			err = fmt.Errorf("%w, or the list of the old home's objects lacks it", errExtra)
		}
		return p.settle(ctx, id.String(), err)
	})
}
