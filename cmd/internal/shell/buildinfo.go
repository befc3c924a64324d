package shell

import (
	"runtime"
	"runtime/debug"

	"github.com/ringfence/ringfence/node"
)

// Module is this module's path in the build information of programs that use it.
const Module = "github.com/ringfence/ringfence"

// VersionInfo has what a bug report needs to know about a binary.
type VersionInfo struct {
	Version  string `json:"version"`
	Module   string `json:"module,omitempty"` // the version by which the command go fetched the code
	Commit   string `json:"commit"`           // empty if the binary was built outside a checkout
	Modified bool   `json:"modified"`
	Go       string `json:"go"`
	Platform string `json:"platform"`
}

// read takes the module's version from the build information. A checkout has a commit instead.
func (v *VersionInfo) read(info *debug.BuildInfo) {
	for _, s := range info.Settings {
		switch s.Key {
		case "vcs.revision":
			v.Commit = s.Value
		case "vcs.modified":
			v.Modified = s.Value == "true"
		}
	}
	for _, m := range append(info.Deps, &info.Main) {
		if installed := m.Version != "" && m.Version != "(devel)"; m.Path == Module && installed &&
			m.Replace == nil && (m != &info.Main || v.Commit == "") {
			v.Version = m.Version
		}
	}
}

func (v VersionInfo) ModuleText() string {
	if v.Module == "" || v.Module == "v"+v.Version {
		return ""
	}
	return " (module " + v.Module + ")"
}

func (v VersionInfo) CommitText() string {
	if v.Commit == "" {
		return ""
	}
	text := " " + v.Commit[:min(12, len(v.Commit))]
	if v.Modified {
		text += "+changes"
	}
	return text
}

// ThisVersion describes the running binary.
func ThisVersion() VersionInfo {
	info, _ := debug.ReadBuildInfo()
	return versionOf(info)
}

// versionOf describes a binary. Its version is always the one that its nodes report to `status`.
// info may be nil.
func versionOf(info *debug.BuildInfo) VersionInfo {
	var built VersionInfo
	if info != nil {
		built.read(info)
	}
	return VersionInfo{Version: node.Version, Module: built.Version, Commit: built.Commit,
		Modified: built.Modified, Go: runtime.Version(),
		Platform: runtime.GOOS + "/" + runtime.GOARCH}
}
