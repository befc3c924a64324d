package backupcmd

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/cmd/internal/shell/cli"
	"github.com/ringfence/ringfence/store/backup"
	"github.com/ringfence/ringfence/store/backup/bucket"
)

// openBucket is bucket.Open with the command's keys. It prints the warning about a doubtful URL.
func openBucket(c *cobra.Command, url string) (bucket.Bucket, error) {
	b, err := bucket.Open(url)
	if warning := bucket.Warning(b); warning != "" {
		fmt.Fprintln(c.ErrOrStderr(), "warning:", cli.OnLine(warning))
	}
	if err != nil {
		return nil, err
	}
	keys, err := readKeyFlag(c)
	return backup.WithKeys(b, keys), err
}

// retryCausePause is the time between two lines that say why requests are repeated.
const retryCausePause = 30 * time.Second

// ShowBucketRetries makes a command say that it waits for its bucket. The cause gets a line that
// stays, because it is too long to be overwritten.
func ShowBucketRetries(ctx context.Context, a *shell.App) context.Context {
	return backup.WithRetryReport(ctx, newRetryReport(a))
}

func newRetryReport(a *shell.App) func(backup.Retry) {
	var mu sync.Mutex
	var said time.Time
	p := a.NewProgress()
	return func(r backup.Retry) {
		mu.Lock()
		defer mu.Unlock()
		left := r.Left.Round(time.Second)
		if time.Since(said) < retryCausePause {
			p.Show("the bucket has failed; retrying for up to %v", left)
			return
		}
		said = time.Now()
		p.Say("retrying for up to %v: %s", left, shell.OneLine(r.Err.Error()))
	}
}
