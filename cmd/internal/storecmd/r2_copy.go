package storecmd

import (
	"context"
	"crypto/md5"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"iter"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/cmd/internal/shell/cli"
)

const (
	defaultConcurrency = 20 // as in Wrangler
	maxConcurrency     = 256
)

// r2Copy is one run of `r2 bulk put` or `r2 bulk get`.
type r2Copy struct {
	verb        string // "upload" or "download"
	concurrency int
	warn, show  func(format string, args ...any)

	copied, equal, skipped, failed, bytes atomic.Int64
}

// copyJob copies one file.
type copyJob struct {
	name string
	run  func(context.Context) error
}

// errEqual is the result of a job that had nothing to do.
var errEqual = errors.New("the file is already equal")

// skipError is the result of a job whose source is gone, or is not a file.
type skipError struct{ error }

func newR2Copy(c *cobra.Command, verb string) *r2Copy {
	x := &r2Copy{verb: verb}
	c.Flags().IntVar(&x.concurrency, "concurrency", defaultConcurrency,
		"the `number` of files to copy at a time")
	return x
}

// splitR2Path returns the bucket of BUCKET/PATH, and what PATH puts before each key.
func splitR2Path(arg string) (bucket, start string) {
	bucket, start, _ = strings.Cut(arg, "/")
	if start != "" && !strings.HasSuffix(start, "/") {
		start += "/"
	}
	return bucket, start
}

// runAndReport runs the jobs with progress, and prints the result.
func (x *r2Copy) runAndReport(ctx context.Context, c *r2Command,
	jobs iter.Seq2[copyJob, error]) error {
	steps := c.a.ShowSteps(x.verb + "ing")
	x.warn, x.show = steps.Say, steps.SetText
	err := x.runJobs(ctx, jobs)
	steps.Stop()
	copied, equal, failed := x.copied.Load(), x.equal.Load(), x.failed.Load()
	if err != nil {
		return fmt.Errorf("%w; it stopped after %s, so run the command again to continue", err,
			shell.Plural(int(copied+equal), "file"))
	}
	if c.target.JSON {
		err = shell.WriteJSON(c.a.Out, map[string]any{"bucket": c.bucket.Bucket, "copied": copied,
			"bytes": x.bytes.Load(), "unchanged": equal, "skipped": x.skipped.Load(),
			"failed": failed})
	} else {
		_, err = fmt.Fprintln(c.a.Out, x.summarize(c.bucket.Bucket))
	}
	if failed > 0 {
		return fmt.Errorf("%s failed; fix the errors above, and run the command again",
			shell.Plural(int(failed), "file"))
	}
	return err
}

func (x *r2Copy) summarize(bucket string) string {
	format := "Uploaded %s (%s) to %s"
	if x.verb == "download" {
		format = "Downloaded %s (%s) from %s"
	}
	text := fmt.Sprintf(format, shell.Plural(int(x.copied.Load()), "file"),
		shell.Size(x.bytes.Load()), cli.Shown(bucket))
	if n := x.equal.Load(); n > 0 {
		text += fmt.Sprintf("; %d already equal", n)
	}
	if n := x.skipped.Load(); n > 0 {
		text += fmt.Sprintf("; %d skipped", n)
	}
	return text + "."
}

// runJobs continues after the failure of one file, so that a bad file cannot keep the others from
// being copied. It stops at an error that all would have.
func (x *r2Copy) runJobs(ctx context.Context, jobs iter.Seq2[copyJob, error]) error {
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	var running sync.WaitGroup
	slots := make(chan struct{}, x.concurrency)
	for job, err := range jobs {
		if err != nil {
			stop(err)
		}
		slots <- struct{}{}
		if ctx.Err() != nil { // jobs end with ctx
			break
		}
		running.Go(func() {
			defer func() { <-slots }()
			if err := x.runJob(ctx, job); err != nil {
				stop(fmt.Errorf("%s: %w", cli.Shown(job.name), err))
			}
		})
	}
	running.Wait()
	return context.Cause(ctx)
}

func (x *r2Copy) runJob(ctx context.Context, job copyJob) error {
	err := job.run(ctx)
	for attempt := 1; errors.Is(err, errChanged) && attempt < maxReadAttempts; attempt++ {
		err = job.run(ctx)
	}
	defer x.showProgress()
	_, isSkipped := errors.AsType[skipError](err)
	switch {
	case err == nil:
		x.copied.Add(1)
	case errors.Is(err, errEqual):
		x.equal.Add(1)
	case isSkipped:
		x.skipped.Add(1)
		x.warn("Skipped %s: %v", cli.Shown(job.name), err)
	case ctx.Err() != nil || concernsAllFiles(err):
		return err
	default:
		x.failed.Add(1)
		x.warn("cannot %s %s: %v", x.verb, cli.Shown(job.name), err)
	}
	return nil
}

func concernsAllFiles(err error) bool {
	_, ofCall := errors.AsType[*actor.Error](err)
	_, ofRequest := errors.AsType[clusterError](err)
	return ofCall && !isRefusal(err) || ofRequest || errors.Is(err, syscall.ENOSPC)
}

// Write counts transferred bytes.
func (x *r2Copy) Write(b []byte) (int, error) {
	x.bytes.Add(int64(len(b)))
	x.showProgress()
	return len(b), nil
}

func (x *r2Copy) showProgress() {
	x.show("%sing: %s, %s; %d already equal", x.verb, shell.Plural(int(x.copied.Load()), "file"),
		shell.Size(x.bytes.Load()), x.equal.Load())
}

func (x *r2Copy) checkFlags(c *cobra.Command) error {
	if x.concurrency < 1 || x.concurrency > maxConcurrency {
		return shell.Usagef(c, "--concurrency %d: want a number from 1 to %d", x.concurrency,
			maxConcurrency)
	}
	return nil
}

// sumMD5 returns the sum in hexadecimal. It stops when ctx ends, because a file may be large.
func sumMD5(ctx context.Context, r io.Reader) (string, error) {
	digest := md5.New()
	for ctx.Err() == nil {
		if _, err := io.CopyN(digest, r, 4<<20); errors.Is(err, io.EOF) {
			return hex.EncodeToString(digest.Sum(nil)), nil
		} else if err != nil {
			return "", err
		}
	}
	return "", context.Cause(ctx)
}
