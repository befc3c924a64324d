//go:build slow

package shell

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
		{&debug.BuildInfo{Main: debug.Module{Path: Module, Version: fetched}}, fetched},
		{&debug.BuildInfo{Deps: []*debug.Module{{Path: Module, Version: fetched}}}, fetched},
		{&debug.BuildInfo{Deps: []*debug.Module{{Path: Module, Version: "v0.0.0",
			Replace: &debug.Module{Path: "../ringfence"}}}}, ""},
	} {
		if v := versionOf(c.info); v.Version != node.Version || v.Module != c.module {
			t.Errorf("%+v: got %+v", c.info, v)
		}
	}
}

func TestVersionOfInstalledModule(t *testing.T) {
	checkout := []debug.BuildSetting{{Key: "vcs.revision", Value: "0123456789abcdef"}}
	for want, info := range map[string]debug.BuildInfo{
		"v0.2.0": {Main: debug.Module{Path: Module, Version: "v0.2.0"}},
		"v0.3.0": {Main: debug.Module{Path: "example.com/shop", Version: "v9.0.0"},
			Deps: []*debug.Module{{Path: Module, Version: "v0.3.0"}}, Settings: checkout},
		node.Version: {Main: debug.Module{Path: Module,
			Version: "v0.0.0-20261218000000-0123456789ab"}, Settings: checkout},
	} {
		v := VersionInfo{Version: node.Version}
		v.read(&info)
		if v.Version != want {
			t.Errorf("%+v: version %s, want %s", info, v.Version, want)
		}
	}
}
