package backup

import (
	"context"
	"errors"
	"fmt"

	"github.com/ringfence/ringfence/ring"
)

// ErrGone means that a place which has had the cluster's backup is empty. See
// [WriterConfig.HadFiles].
var ErrGone = errors.New("the files of this cluster's backup are gone")

// checkPlace returns ErrGone if the backup has vanished under the writer. A missing mount takes
// files as if nothing had happened, and hides them when it comes back.
func (w *Writer) checkPlace(ctx context.Context) error {
	w.mu.Lock()
	head := w.head
	w.mu.Unlock()
	if head == nil || w.cfg.HadFiles == nil {
		return nil
	}
	if !w.gone.Load() && !errors.Is(Sees(ctx, w.bucket, head.Path), errMissing) {
		return nil // any other error says nothing of the files, and storing will meet it too
	}
	return w.lookForBackup(ctx)
}

// lookForBackup lists the bucket, and returns ErrGone if the writer must wait for its files.
func (w *Writer) lookForBackup(ctx context.Context) error {
	b, err := open(ctx, w.files)
	if err == nil {
		err = w.refuseVacant(ctx, b)
	}
	w.gone.Store(err != nil)
	return err
}

func (w *Writer) refuseVacant(ctx context.Context, b *Backup) error {
	if w.cfg.HadFiles == nil || mutEmptyIsNew() {
		return nil
	}
	if vacant, err := b.isVacant(ctx); err != nil || !vacant || !w.cfg.HadFiles() {
		return err
	}
	return fmt.Errorf("cannot write to %v: %w; check its mount, or run `ringfence backup now "+
		"--full` to begin anew there", w.bucket, ErrGone)
}

// isVacant reports whether the bucket has nothing but single files, such as were on their way when
// a mount went.
func (b *Backup) isVacant(ctx context.Context) (bool, error) {
	if b.head == nil || b.head.Log.Prev.Number == 0 {
		return b.top.Number == 0, nil
	}
	if _, err := b.entry(ctx, b.head.Log.Prev.name()); !isFault(err) {
		return false, err
	}
	for s := range ring.ShardID(len(b.bases)) {
		bases, err := b.basesOf(ctx, s)
		if err != nil {
			return false, err
		}
		for _, x := range bases {
			if _, err := b.entry(ctx, x.start); !isFault(err) {
				return false, err
			}
		}
	}
	return true, nil
}
