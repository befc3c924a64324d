package storecmd

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/actor/workers/stores/r2"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/cmd/internal/shell/cli"
	"github.com/ringfence/ringfence/cmd/internal/shell/system"
)

func newR2Command(a *shell.App) *cobra.Command {
	return newCommandGroup("r2", "Work with the R2 buckets of Workers",
		newCommandGroup("object", "Get, put, delete or list files", newR2Get(a), newR2Put(a),
			newR2Delete(a), newR2List(a)),
		newCommandGroup("bulk", "Copy a folder to or from a bucket", newR2BulkPut(a),
			newR2BulkGet(a)))
}

// r2Command is a command for a bucket, or for one of its files.
type r2Command struct {
	*cobra.Command
	a      *shell.App
	target *target
	file   string
	pipe   bool
	key    string    // set by run
	bucket r2.Client // set by useBucket
	reader r2Reader  // likewise
}

func newR2BucketCommand(a *shell.App, c *cobra.Command) *r2Command {
	return &r2Command{Command: c, a: a, target: addStoreTarget(c)}
}

func newR2FileCommand(a *shell.App, verb, short, example string) *r2Command {
	c := &cobra.Command{Use: verb + " BUCKET/KEY", Short: short, Args: shell.Exactly(1),
		Long:    short + ". BUCKET is a bucket's name, or its binding in the Wrangler file.",
		Example: fmt.Sprintf("  %s r2 object %s photos/cat.png%s", a.Name, verb, example)}
	return newR2BucketCommand(a, c)
}

var r2BucketName = regexp.MustCompile(`^[a-z0-9][a-z0-9-]{1,61}[a-z0-9]$`)

// useBucket connects to a bucket, and runs use. Its errors begin with "cannot ACTION".
func (c *r2Command) useBucket(name, action string, use func(context.Context) error) error {
	b, err := c.target.findBinding(binding.R2, name)
	if err != nil {
		if c.Flags().Changed("config") || c.Flags().Changed("env") || c.Flags().Changed("name") ||
			!r2BucketName.MatchString(name) {
			return err
		}
		b.Target = name // as with Wrangler, a bucket's own name needs no project
	}
	ctx, cl, done, err := c.target.Dial()
	if err != nil {
		return err
	}
	defer done()
	bucket := b.Target
	if b.Name != "" {
		if bucket, err = c.target.findDeployedKey(ctx, cl, b); err != nil {
			return err
		}
	}

	c.bucket = r2.Client{Objects: cl, Bucket: bucket}
	c.reader = c.bucket
	if records := c.target.openRecords(cl); records != nil {
		c.reader = storedR2{records, actor.ID{Class: binding.ClassR2, Key: bucket}}
	}
	if err := use(ctx); err != nil {
		return fmt.Errorf("cannot %s: %w", action, err)
	}
	return nil
}

// run connects to the bucket, calls action, and reports the file that it returns, if any.
func (c *r2Command) run(path, verb string, action func(context.Context) (*r2.File, error)) error {
	name, key, _ := strings.Cut(path, "/")
	if name == "" || key == "" {
		return shell.Usagef(c.Command, "cannot use %q as a file's name; write BUCKET/KEY", path)
	}
	c.key = key
	var f *r2.File
	err := c.useBucket(name, c.Name()+" "+cli.Shown(path), func(ctx context.Context) (err error) {
		f, err = action(ctx)
		return err
	})
	if err != nil {
		return err
	}
	bucket := c.bucket.Bucket
	result, size := map[string]any{"bucket": bucket, "key": key}, ""
	if f != nil {
		result["size"], result["etag"], size = f.Size, f.ETag, fmt.Sprintf(" (%d bytes)", f.Size)
	}
	switch {
	case c.target.JSON:
		return shell.WriteJSON(c.a.Out, result)
	case !c.pipe:
		_, err = fmt.Fprintf(c.a.Out, "%s %s%s.\n", verb, cli.Shown(bucket+"/"+key), size)
	}
	return err
}

func newR2Delete(a *shell.App) *cobra.Command {
	c := newR2FileCommand(a, "delete", "Delete a file", "")
	c.RunE = func(_ *cobra.Command, args []string) error {
		return c.run(args[0], "Deleted", func(ctx context.Context) (*r2.File, error) {
			return nil, c.bucket.Delete(ctx, c.key)
		})
	}
	return c.Command
}

func newR2Put(a *shell.App) *cobra.Command {
	c := newR2FileCommand(a, "put", "Upload a file", " --file cat.png --content-type image/png")
	flags := c.Flags()
	flags.StringVarP(&c.file, "file", "f", "", "the `file` to upload")
	flags.BoolVarP(&c.pipe, "pipe", "p", false, "upload standard input")
	readMetadata := addR2MetadataFlags(c.Command)
	c.RunE = func(_ *cobra.Command, args []string) error {
		if c.pipe == (c.file != "") {
			return shell.Usagef(c.Command,
				"cannot tell what to upload; give either --file or --pipe")
		}
		f, err := readMetadata()
		if err != nil {
			return err
		}
		return c.run(args[0], "Uploaded", func(ctx context.Context) (*r2.File, error) {
			return c.upload(ctx, f)
		})
	}
	return c.Command
}

// addR2MetadataFlags returns a function that gives a file with only the metadata of the flags.
func addR2MetadataFlags(c *cobra.Command) func() (r2.File, error) {
	flags := c.Flags()
	headers := map[string]string{"content-type": "contentType", "cache-control": "cacheControl",
		"content-disposition": "contentDisposition", "content-encoding": "contentEncoding",
		"content-language": "contentLanguage"}
	for header := range headers {
		flags.String(header, "", "the `value` of the file's "+http.CanonicalHeaderKey(header))
	}
	expires := flags.String("expires", "",
		"`time` for the file's Expires header; it deletes nothing")
	class := flags.StringP("storage-class", "s", "",
		"the file's storage `class`, which is only a label: Standard or InfrequentAccess")
	return func() (r2.File, error) {
		f := r2.File{HTTP: map[string]string{}, StorageClass: *class}
		for header, field := range headers {
			if flag := flags.Lookup(header); flag.Changed {
				f.HTTP[field] = flag.Value.String()
			}
		}
		if f.Expires = parseR2Expires(*expires); f.Expires == nil && *expires != "" {
			return f, shell.Usagef(c, "cannot read --expires %q; write 2030-01-31T12:00:00Z",
				*expires)
		}
		if *class != "" && *class != "Standard" && *class != "InfrequentAccess" {
			return f, shell.Usagef(c, "--storage-class %s: want Standard or InfrequentAccess",
				*class)
		}
		return f, nil
	}
}

// parseR2Expires returns Unix milliseconds, or nil.
func parseR2Expires(text string) *int64 {
	for _, layout := range []string{time.RFC3339, http.TimeFormat, time.DateOnly} {
		if t, err := time.Parse(layout, text); err == nil {
			return new(t.UnixMilli())
		}
	}
	return nil
}

func (c *r2Command) upload(ctx context.Context, f r2.File) (*r2.File, error) {
	f.Key = c.key
	body := c.InOrStdin()
	if !c.pipe {
		file, err := os.Open(c.file)
		if err != nil {
			return nil, err
		}
		defer file.Close()
		info, err := file.Stat()
		if err != nil {
			return nil, err
		}
		body, f.Size = file, info.Size()
	}
	steps := c.a.ShowSteps("uploading")
	defer steps.Stop()
	f, err := c.bucket.Put(ctx, f, io.TeeReader(body, &r2Progress{set: steps.SetText}))
	return &f, err
}

func newR2Get(a *shell.App) *cobra.Command {
	c := newR2FileCommand(a, "get", "Download a file", " --file cat.png")
	c.Flags().StringVarP(&c.file, "file", "f", "", "the `file` to write (default: KEY)")
	c.Flags().BoolVarP(&c.pipe, "pipe", "p", false, "write to standard output")
	c.RunE = func(_ *cobra.Command, args []string) error {
		if c.pipe && (c.file != "" || c.target.JSON) {
			return shell.Usagef(c.Command,
				"cannot combine --pipe with --file or --json; leave one out")
		}
		return c.run(args[0], "Downloaded", c.download)
	}
	return c.Command
}

func (c *r2Command) download(ctx context.Context) (*r2.File, error) {
	found, err := c.reader.Get(ctx, c.key)
	switch {
	case err != nil:
		return nil, err
	case found == nil:
		return nil, errors.New("the key does not exist; check it and the bucket's name")
	case c.pipe:
		return &found.File, c.reader.Copy(ctx, openRawOutput(c.a), found)
	case c.file == "" && !staysInDirectory(c.key): // visitors often choose keys
		return nil, errors.New("the key is a path outside this directory; give --file")
	case c.file == "":
		c.file = filepath.Clean(c.key)
	}
	steps := c.a.ShowSteps("downloading")
	defer steps.Stop()
	return &found.File, saveDownload(c.file, func(w io.Writer) error {
		return c.reader.Copy(ctx, io.MultiWriter(w, &r2Progress{set: steps.SetText}), found)
	})
}

// staysInDirectory reports whether a path stays in the working directory, even through links.
func staysInDirectory(path string) bool {
	root, err := os.OpenRoot(".")
	if err != nil {
		return false
	}
	defer root.Close()
	_, err = root.Stat(filepath.Clean(path))
	_, ofSystem := errors.AsType[syscall.Errno](err) // such as a file that does not exist yet
	return filepath.IsLocal(path) && (err == nil || ofSystem)
}

// saveDownload replaces a regular file only once write has succeeded. It writes to a device or
// through a link directly.
func saveDownload(path string, write func(io.Writer) error) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o777); err != nil {
		return err
	}
	draft, mode := filepath.Join(filepath.Dir(path), ".download-"+rand.Text()), os.FileMode(0o666)
	defer os.Remove(draft)
	if old, err := os.Lstat(path); err == nil && system.IsFile(old.Mode()) {
		mode = old.Mode().Perm()
	} else if err == nil {
		draft = path
	}
	f, err := os.OpenFile(draft, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, mode)
	if err != nil {
		return err
	}
	if err := errors.Join(write(f), f.Close()); err != nil || draft == path {
		return err
	}
	return os.Rename(draft, path)
}

// r2Progress shows how much was written to it.
type r2Progress struct {
	set   func(format string, args ...any)
	bytes int
}

func (p *r2Progress) Write(b []byte) (int, error) {
	p.bytes += len(b)
	p.set("transferring: %d MiB", p.bytes>>20)
	return len(b), nil
}
