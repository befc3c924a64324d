//go:build slow

package deploycmd

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/cmd/internal/hook"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/node/deploy"
)

func TestDeployLowersAwaitOnlyForAStoreOnOldNodes(t *testing.T) {
	native, lowered, old := new(deploy.Upload), new(deploy.Upload), errors.New("a member is old")
	lower := func() (*deploy.Upload, error) { return lowered, nil }
	for name, c := range map[string]struct {
		lower   func() (*deploy.Upload, error)
		members error
		want    *deploy.Upload
	}{
		"a store on old nodes":  {lower, old, lowered},
		"a store on new nodes":  {lower, nil, native},
		"no store on old nodes": {nil, old, native},
	} {
		var warnings strings.Builder
		a := &shell.App{Err: &warnings}
		got, err := chooseUpload(t.Context(), a, func(context.Context) error { return c.members },
			&hook.Built{Upload: native, LowerAwait: c.lower})
		if err != nil || got != c.want || (warnings.Len() > 0) != (got == lowered) {
			t.Errorf("%s: lowered is %v, with %v and %q", name, got == lowered, err, &warnings)
		}
	}
}
