package movecmd

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringfence/ringfence/cmd/internal/movecmd/oldhome"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/ring/util/sleep"
)

const (
	maxHandlerTime = 16 * time.Minute // Cloudflare ends an alarm's handler after 15
	handlerPoll    = 500 * time.Millisecond
	maxListings    = 5
)

var (
	errUnguarded = errors.New("its alarms cannot be paused; give the class the line " +
		"`#keptName = keepName(this.ctx, this.env, this);`, below any field named alarm, and deploy " +
		"to the old home")
	errNotPaused = errors.New("its alarm still runs in the old home, although others are paused; " +
		"run `move pause` again, and then `move download --again`")
)

// pauser is one run of `move pause` or `move resume`. Each object stores whether it is paused, so
// neither command depends on an earlier run.
type pauser struct {
	*finder
	action  oldhome.Action
	onlyNew bool
	force   bool

	settled   sync.Map // has the class and ID of each object that is done or has failed
	unguarded sync.Map // has the classes that were listed with errUnguarded
	asked     atomic.Int64
	running   atomic.Int64 // handlers, in this round
}

func (p *pauser) run(ctx context.Context) error {
	if err := p.beginPass(false); err != nil || len(p.classes) == 0 {
		return err
	}
	if err := p.findObjects(ctx); err != nil {
		return err
	}
	if err := p.warnOfWaking(ctx); err != nil {
		return err
	}

	// The last handlers may have created objects, with alarms of their own.
	listsAgain := p.action == oldhome.Pause && shell.Setting("CLOUDFLARE_API_TOKEN") != ""
	for range maxListings {
		err := p.settleKnown(ctx)
		if err != nil || !listsAgain || p.asked.Swap(0) == 0 || p.report.failed > 0 {
			return err
		}
		if err := p.findObjects(ctx); err != nil {
			return err
		}
	}

	p.say("Warning: new objects keep appearing. Stop the traffic, and run `move pause` with --new.")
	return p.settleKnown(ctx)
}

// settleKnown asks the objects in rounds, until no handler runs. No request waits for a handler,
// so a slow one delays the pause of no other object.
func (p *pauser) settleKnown(ctx context.Context) error {
	for waited := time.Duration(0); ; waited += handlerPoll {
		for _, s := range p.classes {
			err := p.eachBatch(ctx, p.unsettled(s), func(ctx context.Context, batch []record) error {
				return p.askBatch(ctx, s, batch)
			})
			if err != nil {
				return err
			}
		}

		running := int(p.running.Swap(0))
		text := shell.Plural(running, "running alarm")
		switch {
		case running == 0:
			return nil
		case waited >= maxHandlerTime:
			return fmt.Errorf("%s did not end within %v", text, maxHandlerTime)
		case waited == 0:
			p.say("Waiting for %s.", text)
		}
		if err := sleep.For(ctx, handlerPoll); err != nil {
			return err
		}
	}
}

func (p *pauser) unsettled(s store) iter.Seq2[record, error] {
	return func(yield func(record, error) bool) {
		for r, err := range p.dir.Items(s.Store).All() {
			if (err != nil || p.needsAsking(s, r)) && !yield(r, err) {
				return
			}
		}
	}
}

func (p *pauser) needsAsking(s store, r record) bool {
	_, isSettled := p.settled.Load(s.Name + "/" + r.Key)
	return !isSettled && !staysAsleep(r.Value) && (!p.onlyNew || r.Value.Alarm != oldhome.Paused)
}

func (p *pauser) askBatch(ctx context.Context, s store, batch []record) error {
	// The states are forgotten first, or --new would skip objects after an interrupted resume.
	items := p.dir.Items(s.Store)
	requests := make([]oldhome.PageRequest, len(batch))
	for i, r := range batch {
		r.Value.Alarm = ""
		requests[i] = oldhome.PageRequest{Store: s.old, ID: r.Key, Name: r.Value.Name, Action: p.action}
	}
	if err := items.Put(batch...); err != nil {
		return err
	}

	p.asked.Add(1)
	heads, err := p.route.ReadHeads(ctx, requests)
	if err != nil {
		return err
	}
	for i, r := range batch {
		if heads[i] == nil {
			heads[i] = new(oldhome.Page)
			*heads[i], err = p.route.ReadPage(ctx, requests[i])
		}
		if err == nil {
			p.noteAnswer(s, r, heads[i])
			continue
		}

		p.settled.Store(s.Name+"/"+r.Key, true)
		if err = p.settle(ctx, s.label(r.Key, r.Value), err); err != nil {
			return err
		}
	}
	return items.Put(batch...)
}

func (p *pauser) noteAnswer(s store, r record, head *oldhome.Page) {
	noteHead(r.Value, head)
	if head.Alarm == oldhome.Pausing {
		p.running.Add(1)
		return
	}

	p.settled.Store(s.Name+"/"+r.Key, true)
	if p.action == oldhome.Resume || head.Alarm == oldhome.Paused {
		p.count(s.Kind, copied)
	} else if _, isListed := p.unguarded.LoadOrStore(s.Name, true); !isListed {
		p.fail(s.Name, errUnguarded)
	}
}

// checkPause lists the objects of a download that a pause has missed, such as those created after
// it. Their alarms would fire in both homes. Without any pause, it gives only a note.
func (f *finder) checkPause() error {
	var active []string
	hasPause := false
	for _, s := range f.classes {
		for r, err := range f.dir.Items(s.Store).All() {
			if err != nil {
				return err
			}
			if r.Value.Pass != f.pass {
				continue
			}

			state := r.Value.Alarm
			hasPause = hasPause || state == oldhome.Paused || state == oldhome.Pausing
			if state == oldhome.Active || state == oldhome.Pausing {
				active = append(active, s.label(r.Key, r.Value))
			}
		}
	}

	if hasPause {
		for _, label := range active {
			f.fail(label, errNotPaused)
		}
	} else if len(active) > 0 {
		f.say("Note: %s can still fire in the old home. Run `move pause` before the last pass.",
			shell.Plural(len(active), "alarm"))
	}
	return nil
}
