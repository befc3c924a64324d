package movecmd

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/cmd/internal/movecmd/movedata"
	"github.com/ringfence/ringfence/cmd/internal/movecmd/movedir"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/cmd/internal/shell/cli"
	"github.com/ringfence/ringfence/cmd/internal/shell/hook"
)

// uploadWorkers is how many objects or files of a store are compared and sent at a time.
const uploadWorkers = 8

// upload is one run of `move upload`, or the second half of `move check`.
type upload struct {
	*report
	project                   *project
	dir                       *movedir.Dir
	cluster                   *shell.Asker
	replace, hold, onlyChecks bool
	isHoldGiven               bool // the command line has --hold, true or false

	name      string // random
	clusterID string
	pass      int
	isEmpty   bool // no item of the download has data
	objects   objectReport
	oldIDs    oldIDReport
	stage     stage
	sawHold   atomic.Bool // an object stays held
}

var (
	errNotFetched = errors.New("its download has failed or has not ended; run `move download` " +
		"without --again")
	errConflict = errors.New("the cluster has other data for it, which was kept; to get the old " +
		"home's, delete it in the cluster and upload again")
	errDeleted = errors.New("the cluster has deleted it, and the old home has changed it since; " +
		"remove it from the old home too, or write it again through the Worker")
	errNoData = errors.New("the download is empty, and would delete all that the last upload has " +
		"stored; check the old home")
	errMissing = errors.New("the cluster lacks it")
	errExtra   = errors.New("only the cluster has it")
)

// run stores the objects last, because their alarms may use the other stores.
func (u *upload) run(ctx context.Context) error {
	head, err := readHead(u.dir, u.project)
	if err != nil {
		return err
	}
	if err := u.readStage(ctx); err != nil {
		return err
	}
	if u.stage == stageRehearsal && !u.onlyChecks && !u.isHoldGiven {
		u.hold = true // `dev` runs the Worker, so each alarm would fire in both homes
	}

	u.name = rand.Text()
	u.pass = head.Pass
	u.isEmpty = !slices.ContainsFunc(u.project.stores, u.hasData)

	for _, old := range head.Stores {
		if !slices.ContainsFunc(u.project.stores, func(s store) bool { return s.Store == old }) {
			u.fail(old.Name, errors.New("the Wrangler file no longer has it; put it back, or "+
				"run `move download` to leave it behind"))
		}
	}

	group, groupCtx := errgroup.WithContext(ctx)
	group.SetLimit(2) // a value of KV may have 25 MiB
	var paged []store
	for _, s := range u.project.stores {
		listing, err := u.dir.Listings(s.Store).Get("")
		if err != nil {
			return errors.Join(err, group.Wait())
		}
		isListed := listing.Pass == u.pass
		if !isListed && s.Kind != movedir.D1 {
			u.failUnfetched(s.Name)
		}

		switch s.Kind {
		case movedir.KV:
			group.Go(func() error {
				return u.settle(groupCtx, s.Name, u.placeNamespace(groupCtx, s, isListed))
			})
		case movedir.R2:
			group.Go(func() error {
				return u.settle(groupCtx, s.Name, u.placeBucket(groupCtx, s, isListed))
			})
		default:
			paged = append(paged, s)
		}
	}
	if err := group.Wait(); err != nil {
		return err
	}
	if err := u.placeObjects(ctx, paged); err != nil {
		return err
	}
	return u.searchOldIDs(ctx)
}

// hasData reports whether the download has any in a store. An error counts as data: the upload of
// its item reports it.
func (u *upload) hasData(s store) bool {
	for r, err := range u.dir.Items(s.Store).All() {
		if err != nil || s.Kind == movedir.KV || s.Kind == movedir.R2 {
			return true
		}
		d := movedata.Download{Dir: u.dir, Store: s.Store, Key: r.Key, Item: r.Value}
		if d.MayHaveData() {
			return true
		}
	}
	return false
}

// failUnfetched lists an item that the download lacks. A check has just listed it with its cause.
func (u *upload) failUnfetched(label string) {
	if !u.onlyChecks {
		u.fail(label, errNotFetched)
	}
}

// settle is report.settle, but also ends the upload if the cluster is gone or refuses it.
func (u *upload) settle(ctx context.Context, item string, err error) error {
	switch {
	case err == nil || ctx.Err() != nil:
	case errors.Is(err, errEnded):
		return err
	case errors.Is(err, actor.ErrUnknownClass):
		return endedError{fmt.Errorf("%w; start all nodes with --workers", err)}
	case errors.Is(err, actor.ErrForbidden):
		return endedError{err}
	default:
		if _, gone := u.cluster.Ring(ctx); gone != nil {
			return endedError{fmt.Errorf("%w; run the command again to continue", gone)}
		}
	}
	return u.report.settle(ctx, item, err)
}

var errEnded = errors.New("the upload has ended")

// endedError is an error that all items would have.
type endedError struct{ error }

func (e endedError) Is(target error) bool { return target == errEnded }
func (e endedError) Unwrap() error        { return e.error }

func (u *upload) histories(s store) movedir.Table[movedir.History] {
	return u.dir.Histories(s.Store, u.clusterID+"/"+s.target)
}

// judge compares an item. It counts or lists the item, unless the verdict is to write it. A check
// never gets that verdict.
func (u *upload) judge(s store, key, label string, want, have movedata.Fingerprint,
	h *movedir.History) (movedata.Verdict, error) {
	verdict := movedata.Decide(want, have, h, u.replace)
	if u.onlyAdds() {
		verdict = movedata.DecideLive(want, have, h)
	}

	switch {
	case verdict == movedata.Equal:
		if !want.IsAbsent() || s.Kind == movedir.Class || s.Kind == movedir.D1 {
			u.count(s.Kind, unchanged)
		}
	case u.onlyChecks:
		u.fail(label, describeDifference(want, have))
		return movedata.Conflict, nil
	case verdict == movedata.Keep:
		u.count(s.Kind, kept)
	case verdict == movedata.Deleted:
		u.fail(label, errDeleted)
	case verdict == movedata.Conflict:
		if u.mayBeLive() {
			u.fail(label, errLive)
		} else {
			u.fail(label, errConflict)
		}
		h.Refused = want.Digest()
		return verdict, u.histories(s).Set(key, h)
	case !want.HasData && have.HasData && u.isEmpty && !u.replace:
		return verdict, endedError{fmt.Errorf("%w%s", errNoData,
			choose(u.mayBeLive(), "", ", or pass --replace if that is right"))}
	case !want.HasData && have.HasData && u.mayBeLive():
		u.say("Deleting %s from the deployed Worker, because the old home has.", cli.Shown(label))
	}
	return verdict, nil
}

func describeDifference(want, have movedata.Fingerprint) error {
	switch {
	case have.IsAbsent():
		return errMissing
	case want.IsAbsent():
		return errExtra
	}
	return errors.New("it differs in " + joinWords(want.Differences(have)))
}

// change is a key or a file on its way through an upload.
type change struct {
	key        string
	item       *movedir.Item // nil if the old home no longer has it
	want, have movedata.Fingerprint
}

// applyChanges judges keys or files, and passes those that need it to write.
func (u *upload) applyChanges(s store, all []change, write func([]change) error) error {
	histories := u.histories(s)
	var sent, arrived []movedir.Record[movedir.History]
	var writes []change
	for _, c := range all {
		h, err := histories.Get(c.key)
		if err != nil {
			return err
		}

		verdict, err := u.judge(s, c.key, s.label(c.key, nil), c.want, c.have, h)
		if err != nil {
			return err
		}
		if verdict == movedata.Write {
			before := *h
			before.Sent = slices.Clone(h.Sent)
			movedata.NoteSent(&before, c.want, u.name)
			sent = append(sent, movedir.Record[movedir.History]{Key: c.key, Value: &before})
			writes = append(writes, c)
		}
		switch {
		case u.onlyChecks || verdict != movedata.Write && verdict != movedata.Equal:
		case c.item == nil:
			arrived = append(arrived, movedir.Record[movedir.History]{Key: c.key})
		case movedata.NoteArrived(h, c.want.Digest()) || verdict == movedata.Write:
			arrived = append(arrived, movedir.Record[movedir.History]{Key: c.key, Value: h})
		}
	}

	if len(writes) > 0 {
		if err := histories.Put(sent...); err != nil {
			return err
		}
		if err := write(writes); err != nil {
			return err
		}
	}
	for _, c := range writes {
		if c.item == nil {
			u.count(s.Kind, deleted)
			continue
		}
		u.count(s.Kind, copied)
		u.addBytes(c.item.Body.Size)
	}
	return histories.Put(arrived...)
}

func (u *upload) printUpload(asJSON bool) error {
	var text strings.Builder
	fmt.Fprintf(&text, "Done with %s. Written: %d; unchanged: %d; deleted: %d.\n",
		u.describeKinds(), u.counts[copied], u.counts[unchanged], u.counts[deleted])
	text.WriteString(u.describeKept())
	text.WriteString(u.objects.describe(filepath.Join(u.dir.Path, unnamedFile)))
	text.WriteString(u.oldIDs.describe())
	text.WriteString(u.describeHold())

	fields := u.fields()
	fields["written"] = u.counts[copied]
	fields["unchanged"] = u.counts[unchanged]
	fields["deleted"] = u.counts[deleted]
	fields["kept"] = u.counts[kept]
	return u.printTotals(asJSON, text.String(), fields, u.uploadRemedy())
}

func (u *upload) printCheck(ctx context.Context, which hook.Project, asJSON bool) error {
	text := choose(u.refusesOldIDs(), "Copied: ", "Equal: ") + u.describeKinds() + ".\n" +
		u.objects.describe("") + u.oldIDs.describe() + u.describeHold()
	if u.failed == 0 && !asJSON {
		text += u.adviceAfterCheck(ctx, which) + "\n"
	}
	return u.printTotals(asJSON, text, u.fields(), u.checkRemedy())
}

// adviceAfterCheck advises deleting the old Worker only if the check has covered its objects.
// Both sides of the comparison come from one list, so it cannot notice what that list lacks.
func (u *upload) adviceAfterCheck(ctx context.Context, which hook.Project) string {
	var empty []string
	for _, s := range u.project.stores {
		if s.Kind == movedir.Class && !u.hasData(s) {
			empty = append(empty, s.Name)
		}
	}

	switch {
	case len(empty) > 0:
		return fmt.Sprintf("Warning: no data of %s was found, so none was compared. Keep the old "+
			"Worker unless you expect that, and check the URL, --env and CLOUDFLARE_ACCOUNT_ID.",
			joinWords(empty))
	case u.isEmpty:
		return "Warning: no data was found, so none was compared. Keep the old Worker unless you " +
			"expect that, and check the URL and --env."
	case len(u.project.names(movedir.Class)) > 0 && shell.Setting("CLOUDFLARE_API_TOKEN") == "":
		return "Warning: only the objects that you have listed were compared. Keep the old Worker " +
			"until a check with CLOUDFLARE_API_TOKEN has passed."
	case len(u.project.names(movedir.Class)) > 0:
		return cmp.Or(warnOfFacets(ctx, which), adviceRemove)
	}
	return adviceRemove
}

// fields returns what both commands print with --json.
func (u *upload) fields() map[string]any {
	fields := u.objects.fields()
	fields["held"] = u.hold || u.sawHold.Load()
	fields["old_id_keys"] = u.oldIDs.keys
	fields["old_id_rows"] = u.oldIDs.rows
	return fields
}

// objectReport has the objects that a name may not reach. It is guarded by report.mu.
type objectReport struct {
	unnamed []string        // the labels of those with data
	hasData map[string]bool // by the names that the user has listed
}

func (o *objectReport) emptyNames() []string {
	names := []string{}
	for name, hasData := range o.hasData {
		if !hasData {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

func (o *objectReport) fields() map[string]any {
	slices.Sort(o.unnamed)
	empty := o.emptyNames()
	return map[string]any{"unnamed": len(o.unnamed), "empty": len(empty),
		"unnamed_objects": append([]string{}, o.unnamed[:min(len(o.unnamed), maxListed)]...),
		"empty_names":     empty[:min(len(empty), maxListed)]}
}

func (o *objectReport) describe(list string) (text string) {
	if n := len(o.unnamed); n > 0 {
		text += fmt.Sprintf("Warning: %s with data and no name. Only idFromString reaches such an "+
			"object, which is right for newUniqueId. To name others, see %s.\n",
			shell.Plural(n, "object"), cmp.Or(list, unnamedFile+" in the download"))
	}

	if empty := o.emptyNames(); len(empty) > 0 {
		const shown = 20
		quoted := make([]string, min(len(empty), shown))
		for i := range quoted {
			quoted[i] = fmt.Sprintf("%q", empty[i])
		}
		if len(empty) > shown {
			quoted = append(quoted, fmt.Sprintf("%d more, which --json lists", len(empty)-shown))
		}
		text += fmt.Sprintf("Warning: %s with no data: %s. Check the spelling in %s.\n",
			shell.Plural(len(empty), "name"), cli.OnLine(joinWords(quoted)), namesFile)
	}
	return text
}
