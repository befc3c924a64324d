package movecmd

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"syscall"

	"github.com/ringfence/ringfence/cmd/internal/movecmd/movedir"
	"github.com/ringfence/ringfence/cmd/internal/movecmd/oldhome"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/cmd/internal/shell/cli"
)

// maxListed bounds the items in each list of --json. Standard error has all failures.
const maxListed = 10_000

// outcome is what has become of an item that has not failed.
type outcome int

const (
	copied outcome = iota
	unchanged
	earlier // an earlier run of this pass has downloaded it
	deleted
	kept // it has changed only in the cluster
	outcomes
)

// report counts items, and shows the progress. Its methods may be called concurrently.
type report struct {
	app       *shell.App
	verb      string
	say, show func(format string, args ...any)
	stop      func()

	mu       sync.Mutex
	kinds    map[movedir.Kind]int
	counts   [outcomes]int
	bytes    int64
	failed   int
	failures []failure
}

// failure is an item that has failed or differs.
type failure struct {
	Item  string `json:"item"`
	Error string `json:"error"`
}

func newReport(a *shell.App, verb string) *report {
	steps := a.ShowSteps(verb)
	return &report{app: a, verb: verb, say: steps.Say, show: steps.SetText, stop: steps.Stop,
		kinds: map[movedir.Kind]int{}, failures: []failure{}}
}

func (r *report) count(kind movedir.Kind, o outcome) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.counts[o]++
	if o != deleted {
		r.kinds[kind]++
	}
	r.showProgress()
}

func (r *report) addBytes(n int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.bytes += n
	r.showProgress()
}

func (r *report) showProgress() {
	r.show("%s: %s; %s", r.verb, r.describeKinds(), shell.Size(r.bytes))
}

func (r *report) describeKinds() string {
	return joinWords([]string{shell.Plural(r.kinds[movedir.Class], "object"),
		shell.Plural(r.kinds[movedir.D1], "database"), shell.Plural(r.kinds[movedir.KV], "key"),
		shell.Plural(r.kinds[movedir.R2], "file")})
}

// fail lists an item, unless err is nil.
func (r *report) fail(item string, err error) {
	if err == nil {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.failed++; r.failed <= maxListed {
		r.failures = append(r.failures, failure{item, err.Error()})
	}
	r.say("%s: %s", cli.Shown(item), shell.OneLine(err.Error()))
}

// settle lists an item that has failed, so that the others go on. It returns only an error that all
// of them would have.
func (r *report) settle(ctx context.Context, item string, err error) error {
	switch {
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case errors.Is(err, oldhome.ErrStopped), errors.Is(err, movedir.ErrLocal),
		errors.Is(err, syscall.ENOSPC):
		return err
	}
	r.fail(item, err)
	return nil
}

// printTotals prints a text, or with asJSON the counts and more fields. It returns an error with
// the remedy if any item has failed.
func (r *report) printTotals(asJSON bool, text string, fields map[string]any, remedy string) error {
	var err error
	if asJSON {
		fields["objects"] = r.kinds[movedir.Class]
		fields["databases"] = r.kinds[movedir.D1]
		fields["keys"] = r.kinds[movedir.KV]
		fields["files"] = r.kinds[movedir.R2]
		fields["failed"] = r.failed
		fields["failures"] = r.failures
		err = shell.WriteJSON(r.app.Out, fields)
	} else {
		_, err = fmt.Fprint(r.app.Out, text)
	}

	if r.failed > 0 {
		return fmt.Errorf("%s %s", shell.Plural(r.failed, "item"), remedy)
	}
	return err
}
