package deploy

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"
)

// StoreTime is how long the cluster keeps a file at least, after StoreFiles or HoldFiles.
const StoreTime = 90 * time.Minute

const longHoldTime = 2 * StoreTime

// StoredFile names a file that the cluster has.
type StoredFile struct {
	Hash string // SHA-256, in hexadecimal
	Size int
}

// StoreFiles sends files ahead of their deployment, and returns their names in the same order.
func StoreFiles(ctx context.Context, s Sender, contents [][]byte) ([]StoredFile, error) {
	a, files := &asker{sender: s}, make([]StoredFile, len(contents))
	return files, forEachFile(ctx, len(files), func(ctx context.Context, i int) error {
		files[i] = StoredFile{hashOf(contents[i]), len(contents[i])}
		_, err := a.putFile(ctx, files[i].Hash, contents[i], true)
		return err
	})
}

// HoldFiles makes the cluster keep files, and reports for each hash whether it has that file.
func HoldFiles(ctx context.Context, s Sender, hashes []string) ([]bool, error) {
	return (&asker{sender: s}).holdFiles(ctx, hashes, true)
}

func (a *asker) holdFiles(ctx context.Context, hashes []string, long bool) ([]bool, error) {
	held := make([]bool, len(hashes))
	return held, forEachFile(ctx, len(hashes), func(ctx context.Context, i int) error {
		r, err := a.ask(ctx, requestPut, &request{Hash: hashes[i], Part: askOnly, Long: long})
		held[i] = err == nil && r.Complete
		return err
	})
}

func forEachFile(ctx context.Context, count int, do func(context.Context, int) error) error {
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(uploaders)
	for i := range count {
		g.Go(func() error {
			if ctx.Err() != nil {
				return context.Cause(ctx)
			}
			return do(ctx, i)
		})
	}
	return g.Wait()
}

// checkStored holds the files that the deployment only names. It cannot send one again, so it must
// fail if one is gone: see fileObject.Alarm.
func (d *deployment) checkStored(ctx context.Context) error {
	hashes := slices.Sorted(maps.Keys(d.stored))
	held, err := d.holdFiles(ctx, hashes, false)
	if i := slices.Index(held, false); err == nil && i >= 0 {
		return fmt.Errorf("the cluster no longer has the asset %s; upload the project again",
			d.stored[hashes[i]])
	}
	return err
}

func (p *packed) addStored(m *manifestAssets, files map[string]StoredFile) {
	p.stored = map[string]string{}
	for path, f := range files {
		m.Files[path], p.stored[f.Hash] = f.Hash, path
	}
}

// mapSizes returns the size of each asset by its path.
func (a *Assets) mapSizes() map[string]int {
	sizes := map[string]int{}
	for path, f := range a.Stored {
		sizes[path] = f.Size
	}
	for path, content := range a.Files {
		sizes[path] = len(content)
	}
	return sizes
}
