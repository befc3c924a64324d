package storecmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"maps"
	"os"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/actor/workers/stores/r2"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/cmd/internal/shell/cli"
	"github.com/ringfence/ringfence/cmd/internal/workers/r2folder"
)

func newR2BulkPut(a *shell.App) *cobra.Command {
	c := newR2BucketCommand(a, &cobra.Command{Use: "put BUCKET[/PATH] [FOLDER]",
		Args: shell.Between(1, 2), Aliases: []string{"upload"},
		Short: "Upload a folder to a bucket, with metadata",
		Long: `Upload all files of a folder, including hidden ones. With PATH, each key begins with
PATH/. Files from "r2 bulk get" get their keys and metadata back. Others get a
content type by their extension. The flags for metadata apply to all files.

Files that differ are replaced, equal ones are skipped, and none is deleted. So a
second run finishes an interrupted one.`,
		Example: "  " + a.Name + " r2 bulk put photos ./backup\n" +
			"  " + a.Name + " r2 bulk put photos --filename files.json"})
	x := newR2Copy(c.Command, "upload")
	list := c.Flags().StringP("filename", "f", "",
		"instead of a folder, a `file` in Wrangler's format: ["+namedExample+"]")
	c.Flags().BoolP("force", "y", false, "for Wrangler scripts; this command never asks")
	readMetadata := addR2MetadataFlags(c.Command)
	c.RunE = func(_ *cobra.Command, args []string) error {
		if (len(args) == 2) == (*list != "") {
			return shell.Usagef(c.Command, "give a bucket, and either a folder or --filename")
		}
		given, err := readMetadata()
		if err := cmp.Or(err, x.checkFlags(c.Command)); err != nil {
			return err
		}
		name, start := splitR2Path(args[0])
		return c.useBucket(name, "upload to "+cli.Shown(args[0]), func(ctx context.Context) error {
			u := r2Upload{x, c.bucket, start, given}
			if *list != "" {
				if err := checkR2List(ctx, *list); err != nil {
					return fmt.Errorf("%w (nothing was uploaded)", err)
				}
				return x.runAndReport(ctx, c, u.listNamedJobs(*list))
			}
			folder, err := r2folder.Open(args[1])
			if err != nil {
				return err
			}
			defer folder.Close()
			return x.runAndReport(ctx, c, u.listFolderJobs(folder))
		})
	}
	return c.Command
}

// r2Upload copies files to keys that begin with start.
type r2Upload struct {
	*r2Copy
	bucket r2.Client
	start  string
	given  r2.File // the metadata of the flags
}

func (u r2Upload) listFolderJobs(folder *r2folder.Folder) iter.Seq2[copyJob, error] {
	return func(yield func(copyJob, error) bool) {
		for name, err := range folder.Walk() {
			job := copyJob{name, func(ctx context.Context) error {
				if err != nil {
					return explainOpenError(err)
				}
				file, info, err := folder.OpenFile(name)
				if err != nil {
					return explainOpenError(err)
				}
				defer file.Close()
				key, saved, err := folder.ReadKey(name)
				if err != nil {
					return err
				}
				return u.copyFile(ctx, key, saved, file, info)
			}}
			if !yield(job, nil) {
				return
			}
		}
	}
}

func explainOpenError(err error) error {
	switch {
	case errors.Is(err, r2folder.ErrNotAFile):
		return skipError{err}
	case errors.Is(err, fs.ErrNotExist):
		return skipError{errors.New("it was deleted meanwhile")}
	}
	return err
}

// copyFile uploads a file unless the bucket has it. saved is nil for a file without metadata.
func (u r2Upload) copyFile(ctx context.Context, key string, saved *r2folder.Metadata,
	file *os.File, info fs.FileInfo) error {
	f, sum := r2.File{HTTP: map[string]string{"contentType": r2folder.GuessType(key)}}, ""
	if saved != nil {
		f, sum = saved.MakeFile(), saved.MD5
	}
	f = u.applyFlags(f)
	f.Key, f.Size = u.start+key, info.Size()
	if !utf8.ValidString(f.Key) {
		return errors.New("its name is not UTF-8; rename it")
	}
	old, err := u.bucket.Head(ctx, f.Key)
	if err != nil {
		return err
	}
	if old != nil && old.Key == f.Key && old.Size == f.Size && u.hasMetadata(*old, f, saved != nil) {
		got, err := sumMD5(ctx, io.NewSectionReader(file, 0, f.Size))
		if err != nil {
			return err
		}
		if r2folder.Describe(*old).HasContent(got, saved) {
			return errEqual
		}
	}
	_, err = u.bucket.PutCopy(ctx, f, sum, io.TeeReader(&steadyFile{file: file, before: info}, u))
	return err
}

func (u r2Upload) applyFlags(f r2.File) r2.File {
	http := map[string]string{}
	maps.Copy(http, f.HTTP)
	maps.Copy(http, u.given.HTTP)
	f.HTTP, f.Expires = http, cmp.Or(u.given.Expires, f.Expires)
	f.StorageClass = cmp.Or(u.given.StorageClass, f.StorageClass)
	return f
}

// hasMetadata reports whether old needs no upload for its metadata. A guess is no reason to replace
// what a Worker has stored, so without saved metadata only the flags count.
func (u r2Upload) hasMetadata(old, want r2.File, isSaved bool) bool {
	if !isSaved {
		want = u.applyFlags(old)
	}
	return r2folder.Describe(old).HasSameLabels(r2folder.Describe(want))
}

// steadyFile fails instead of ending if its file has changed, so a mix of two versions is never
// committed.
type steadyFile struct {
	file   *os.File
	before fs.FileInfo
	read   int64
}

func (s *steadyFile) Read(b []byte) (int, error) {
	n, err := s.file.Read(b)
	if s.read += int64(n); s.read > s.before.Size() {
		return 0, errChanged
	}
	if errors.Is(err, io.EOF) {
		now, err := s.file.Stat()
		if err != nil {
			return 0, err
		}
		if s.read != s.before.Size() || !now.ModTime().Equal(s.before.ModTime()) {
			return 0, errChanged
		}
	}
	return n, err
}
