package js

import (
	"bytes"
	"context"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor/workers/js/internal/budget"
	"github.com/ringfence/ringfence/actor/workers/program"
)

type assetSource struct {
	program.Source
	files map[string][]byte
}

func (s assetSource) File(_ context.Context, hash string) ([]byte, error) {
	return bytes.Clone(s.files[hash]), nil
}

func TestSmallAssetsDoNotWaitForLargeOnes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newAssetReader(assetSource{files: map[string][]byte{"small": make([]byte, 9000),
			"large": make([]byte, 2<<20)}}, budget.New(1<<30, slog.New(slog.DiscardHandler)))
		slots := r.findCompressors(25 << 20)
		for range cap(slots) {
			slots <- struct{}{}
		}
		rt := &Runtime{files: r.cache}
		compress := func(hash string) (plain, sent []byte) {
			plain, _ = r.cache.Get(t.Context(), hash)
			sent, _ = rt.CompressAsset(t.Context(), &Response{Body: plain, asset: hash}, "br")
			return plain, sent
		}
		if plain, sent := compress("small"); len(sent) == 0 || len(sent) >= len(plain) {
			t.Errorf("the small file has %d bytes", len(sent))
		}
		began := time.Now()
		if plain, sent := compress("large"); len(sent) != len(plain) || time.Since(began) > 0 {
			t.Errorf("the first visitor got %d bytes after %v", len(sent), time.Since(began))
		}

		<-slots
		synctest.Wait()
		if plain, sent := compress("large"); len(sent) >= len(plain) {
			t.Errorf("a later visitor got %d bytes", len(sent))
		}
	})
}

func TestAssetThatFillsTheCacheIsNotCompressed(t *testing.T) {
	r := newAssetReader(largeFiles{}, budget.New(9<<20, slog.New(slog.DiscardHandler)))
	plain, err := r.cache.Get(t.Context(), "a")
	rt := &Runtime{files: r.cache}
	sent, _ := rt.CompressAsset(t.Context(), &Response{Body: plain, asset: "a"}, "br")
	if err != nil || len(sent) != len(plain) {
		t.Errorf("%d bytes of %d, %v", len(sent), len(plain), err)
	}
}
