package storecmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/stores/r2"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/cmd/internal/shell/cli"
	"github.com/ringfence/ringfence/cmd/internal/workers/r2folder"
)

func newR2BulkGet(a *shell.App) *cobra.Command {
	c := newR2BucketCommand(a, &cobra.Command{Use: "get BUCKET[/PATH] FOLDER",
		Args: shell.Exactly(2), Aliases: []string{"download"},
		Short: "Download a bucket to a folder, with metadata",
		Long: `Download the files of a bucket to a folder. With PATH, only the keys below PATH/ are
copied, and their names lose that part.

The metadata is saved in FOLDER/` + r2folder.MetadataDir + `. A key that cannot be a file's name,
such as ../x, is saved in FOLDER/` + r2folder.EscapedDir + `. "r2 bulk put" restores both.

Files that differ are replaced, equal ones are skipped, and none is deleted. So a
second run finishes an interrupted one.`,
		Example: "  " + a.Name + " r2 bulk get photos ./backup\n" +
			"  " + a.Name + " r2 bulk get photos/2026 ./this-year"})
	x := newR2Copy(c.Command, "download")
	prefix := c.Flags().String("prefix", "",
		"copy only the keys that begin with this `text` after PATH/; their names keep it")
	c.RunE = func(_ *cobra.Command, args []string) error {
		if err := x.checkFlags(c.Command); err != nil {
			return err
		}
		name, start := splitR2Path(args[0])
		return c.useBucket(name, "download "+cli.Shown(args[0]), func(ctx context.Context) error {
			folder, err := r2folder.Create(args[1])
			if err != nil {
				return err
			}
			defer folder.Close()
			d := r2Download{x, c.reader, folder, start}
			return x.runAndReport(ctx, c, d.listJobs(ctx, *prefix))
		})
	}
	return c.Command
}

// r2Download copies the files whose keys begin with start. The folder's keys lack that part.
type r2Download struct {
	*r2Copy
	bucket r2Reader
	folder *r2folder.Folder
	start  string
}

func (d r2Download) listJobs(ctx context.Context, prefix string) iter.Seq2[copyJob, error] {
	return func(yield func(copyJob, error) bool) {
		isEmpty := true
		for f, err := range r2folder.MarkParents(d.bucket.List(ctx, d.start+prefix, "")) {
			job := copyJob{f.Key, func(ctx context.Context) error { return d.copyFile(ctx, f) }}
			if !yield(job, err) {
				return
			}
			isEmpty = false
		}
		if isEmpty && d.start != "" { // no error: a script may copy the uploads of a quiet day
			d.warn("Warning: the bucket has no such files; check the path with r2 object list")
		}
	}
}

func (d r2Download) describeFile(f r2.File) r2folder.Metadata {
	f.Key = f.Key[len(d.start):]
	return r2folder.Describe(f)
}

func (d r2Download) copyFile(ctx context.Context, listed r2folder.Listed) error {
	if err := d.compareFile(ctx, listed); err != nil {
		return err
	}
	found, err := d.bucket.Get(ctx, listed.Key)
	if err != nil {
		return err
	}
	if found == nil {
		return skipError{errors.New("it was deleted meanwhile")}
	}
	err = d.folder.Save(d.describeFile(found.File), listed.IsParent, func(w io.Writer) error {
		return d.bucket.Copy(ctx, io.MultiWriter(w, d), found)
	})
	if e, ok := errors.AsType[*actor.Error](err); ok && e.App == r2NoBlob {
		return fmt.Errorf("%w (%w)", errChanged, err)
	}
	return err
}

// r2NoBlob names the error of a read whose file was replaced or deleted some time ago.
const r2NoBlob = "10007"

// compareFile returns errEqual if the folder has the file's content, and then updates its metadata.
// It reads the file and does not trust its times, so a second run also repairs damage.
func (d r2Download) compareFile(ctx context.Context, listed r2folder.Listed) error {
	want := d.describeFile(listed.File)
	name, saved, err := d.folder.Find(want.Key, listed.IsParent)
	if err != nil {
		return err
	}
	file, info, err := d.folder.OpenFile(name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	defer file.Close()
	if info.Size() != want.Size {
		return nil
	}
	if want.MD5, err = sumMD5(ctx, file); err != nil || !want.HasContent(want.MD5, saved) {
		return err
	}
	if err = d.folder.UpdateMetadata(name, want); errors.Is(err, r2folder.ErrTaken) {
		return nil
	}
	return cmp.Or(err, errEqual)
}
