package movecmd

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/js/foreign"
	"github.com/ringfence/ringfence/cmd/internal/backupcmd/convert"
	"github.com/ringfence/ringfence/cmd/internal/movecmd/movedata"
	"github.com/ringfence/ringfence/cmd/internal/movecmd/movedir"
	"github.com/ringfence/ringfence/cmd/internal/shell/cli"
	"github.com/ringfence/ringfence/node/ops"
)

// oldDigits is the length of Cloudflare's IDs. Another Ringfence cluster gives long names longer
// ones, which no class accepts.
const oldDigits = 64

// loadGivenNames reads unnamedFile, and finds which object each of its names belongs to.
func (p *placer) loadGivenNames(stores []store) (err error) {
	if p.given, err = readGivenNames(p.dir.Path); err != nil || len(p.given) == 0 {
		return err
	}

	p.taken = map[string]string{}
	for label, name := range p.given {
		class, _, _ := strings.Cut(label, "/")
		if other, ok := p.taken[class+"/"+name]; ok {
			return fmt.Errorf("%s gives the name %q to both %s and %s; correct one", unnamedFile,
				name, other, label)
		}
		p.taken[class+"/"+name] = label
	}

	// The old home has proved the names that its objects have.
	for _, s := range stores {
		for r, err := range p.dir.Items(s.Store).All() {
			if err != nil {
				return err
			}
			if label := s.label(r.Key, r.Value); r.Value.Name != nil && p.taken[label] != "" {
				p.taken[label] = s.Name + "/#" + r.Key
			}
		}
	}
	return nil
}

// locateObject sets where an object is, and where it belongs.
func (p *placer) locateObject(ctx context.Context, o *object) error {
	class := o.store.target
	o.to = actor.ID{Class: class, Key: "#" + o.Key}
	if len(o.Key) == oldDigits {
		o.old = o.to
		key, err := p.readOldID(ctx, o.old)
		if err != nil {
			return err
		}
		if key != "" {
			o.at = actor.ID{Class: class, Key: key}
			o.to = o.at // a name that an upload has given stays
		}
	}

	name := o.Value.Name
	if given, ok := p.given[o.label]; ok && name == nil {
		if owner := p.taken[o.store.Name+"/"+given]; owner != o.label {
			return fmt.Errorf("the name %q belongs to %s; correct %s", given, owner, unnamedFile)
		}
		name = &given
	}
	if name != nil {
		key, ok := foreign.Key(*name, p.secrets[class])
		if !ok {
			return errors.New("so long a name needs its class; deploy the Worker, and upload again")
		}
		o.to.Key = key
	}

	p.notePlaces(o.old, o.at, o.to)
	p.noteName(o)
	p.notePair(o, name)
	return nil
}

func (p *placer) noteName(o *object) {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch hasData := o.want.HasData || len(o.want.Lost) > 0; {
	case o.Value.InNames:
		p.objects.hasData[*o.Value.Name] = p.objects.hasData[*o.Value.Name] || hasData
	case hasData && o.to.Key == "#"+o.Key:
		p.objects.unnamed = append(p.objects.unnamed, o.label)
	}
}

// rename is an object that has been copied to its name, but whose old ID does not lead there yet.
type rename struct {
	label       string
	old, at, to actor.ID
	digest      string // of the object at its last place
	store       store
	key, wanted string // for its history
}

// beginRename copies an object to its name. If visitors have changed it through its old ID, it
// takes the cluster's version along.
func (p *placer) beginRename(ctx context.Context, o *object) error {
	if p.onlyChecks {
		return fmt.Errorf("the cluster has it as %s, without this name", cli.Shown(o.at.String()))
	}
	have, err := p.readStored(ctx, o.at)
	if err != nil {
		return err
	}
	source := o.want
	switch verdict := movedata.Decide(o.want.Fingerprint, have.Fingerprint, o.history, p.replace); {
	case have.isUnfinished:
	case verdict == movedata.Keep || p.onlyAdds():
		source = have
	case verdict == movedata.Conflict || verdict == movedata.Deleted:
		_, err := p.judge(o.store, o.Key, o.at.String(), o.want.Fingerprint, have.Fingerprint, o.history)
		return err
	}

	if source.hasFacets {
		return fmt.Errorf("it keeps its old place, because its facets would be lost; "+
			"idFromString(%q) reaches it", o.Key)
	}

	named, err := p.readStored(ctx, o.to)
	if err != nil {
		return err
	}
	if named.HasData && named.Digest() != o.history.Renamed && !p.replace {
		if p.mayBeLive() {
			return fmt.Errorf("it keeps its old place, because visitors have written to the object "+
				"of its name; idFromString(%q) reaches it, so merge the two through the Worker", o.Key)
		}
		return fmt.Errorf("it keeps its old place, because visitors have written to the object of "+
			"its name; if you can do without that, run `delete %s` and upload again",
			cli.Shown(o.to.String()))
	}

	o.history.Renamed = source.Digest()
	err = p.send(ctx, func(x *convert.Export) error {
		if err := p.addObject(ctx, x, o.to, source); err != nil {
			return err
		}
		return p.histories(o.store).Set(o.Key, o.history)
	})
	if err != nil {
		return err
	}

	p.placesMu.Lock()
	defer p.placesMu.Unlock()
	p.renames = append(p.renames,
		rename{o.label, o.old, o.at, o.to, have.Digest(), o.store, o.Key, o.want.Digest()})
	return nil
}

// finishRenames leads the old IDs to the names. That deletes the objects at their last places, so
// it must wait until their copies are stored.
func (p *placer) finishRenames(ctx context.Context) error {
	all := func(yield func(rename, error) bool) {
		for _, r := range p.renames {
			if !yield(r, nil) {
				return
			}
		}
	}
	return each(ctx, uploadWorkers, all, func(ctx context.Context, r rename) error {
		return p.settle(ctx, r.label, p.finishRename(ctx, r))
	})
}

func (p *placer) finishRename(ctx context.Context, r rename) error {
	have, err := p.readStored(ctx, r.at)
	if err != nil {
		return err
	}
	if have.Digest() != r.digest {
		return errors.New("it has changed while it got its name; upload again")
	}

	line, _ := json.Marshal(&ops.Exported{Object: r.old.String(), // these types cannot fail
		Storage: []ops.Entry{oldIDRecord(r.to.Key)}})
	err = p.cluster.Change(ctx, ops.ChangeRequest{Object: r.old.String(), Line: line, Delete: true})
	if err != nil {
		return err
	}
	if r.at != r.old { // a name that the user has corrected
		if err := p.cluster.Delete(ctx, ops.DeleteRequest{Object: r.at.String()}); err != nil {
			return err
		}
	}

	p.count(r.store.Kind, copied)
	h := new(movedir.History)
	movedata.NoteArrived(h, r.wanted)
	return p.histories(r.store).Set(r.key, h)
}
