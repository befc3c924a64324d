package cmd

import (
	"runtime/debug"
	"testing"

	"github.com/ringfence/ringfence/node"
)

// However the binary was built, `version` prints the version that its nodes report to `status`.
func TestVersionIsThatOfStatus(t *testing.T) {
	const fetched = "v0.0.0-20261218000000-0123456789ab"
	for _, c := range []struct {
		info   *debug.BuildInfo
		module string
	}{
		{nil, ""},
		{&debug.BuildInfo{Main: debug.Module{Path: module, Version: fetched}}, fetched},
		{&debug.BuildInfo{Deps: []*debug.Module{{Path: module, Version: fetched}}}, fetched},
		{&debug.BuildInfo{Deps: []*debug.Module{{Path: module, Version: "v0.0.0",
			Replace: &debug.Module{Path: "../ringfence"}}}}, ""},
	} {
		if v := versionOf(c.info); v.Version != node.Version || v.Module != c.module {
			t.Errorf("%+v: got %+v", c.info, v)
		}
	}
}
