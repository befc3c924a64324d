package cmd

import (
	"fmt"
	"runtime"
	"runtime/debug"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/node"
)

// versionInfo has what a bug report needs to know about a binary.
type versionInfo struct {
	Version  string `json:"version"`
	Module   string `json:"module,omitempty"` // the version by which the command go fetched the code
	Commit   string `json:"commit"`           // empty if the binary was built outside a checkout
	Modified bool   `json:"modified"`
	Go       string `json:"go"`
	Platform string `json:"platform"`
}

func (a *app) versionCommand() *cobra.Command {
	var asJSON bool
	c := &cobra.Command{Use: "version", Short: "Print the version of this binary", Args: exactly(0)}
	c.Flags().BoolVar(&asJSON, "json", false, "print JSON")
	c.RunE = func(*cobra.Command, []string) error {
		if asJSON {
			return writeJSON(a.out, thisVersion())
		}
		return a.printVersion()
	}
	return c
}

// addVersionFlag adds --version. Cobra's own flag also takes -v and ignores arguments, so
// `-v status` would print the version and succeed.
func (a *app) addVersionFlag(root *cobra.Command) {
	wanted := root.Flags().Bool("version", false, "print the version")
	root.RunE = func(c *cobra.Command, args []string) error {
		if *wanted && len(args) == 0 {
			return a.printVersion()
		}
		return needCommand(c, args)
	}
}

func (a *app) printVersion() error {
	v := thisVersion()
	_, err := fmt.Fprintf(a.out, "ringfence %s%s %s %s%s\n", v.Version, v.commitText(), v.Go,
		v.Platform, v.moduleText())
	return err
}

func thisVersion() versionInfo {
	info, _ := debug.ReadBuildInfo()
	return versionOf(info)
}

// versionOf describes a binary. Its version is always the one that its nodes report to `status`.
// info may be nil.
func versionOf(info *debug.BuildInfo) versionInfo {
	var built versionInfo
	if info != nil {
		built.read(info)
	}
	return versionInfo{Version: node.Version, Module: built.Version, Commit: built.Commit,
		Modified: built.Modified, Go: runtime.Version(),
		Platform: runtime.GOOS + "/" + runtime.GOARCH}
}

// module is this module's path in the build information of programs that use it.
const module = "github.com/ringfence/ringfence"

// read takes the module's version from the build information. A checkout has a commit instead.
func (v *versionInfo) read(info *debug.BuildInfo) {
	for _, s := range info.Settings {
		switch s.Key {
		case "vcs.revision":
			v.Commit = s.Value
		case "vcs.modified":
			v.Modified = s.Value == "true"
		}
	}
	for _, m := range append(info.Deps, &info.Main) {
		if installed := m.Version != "" && m.Version != "(devel)"; m.Path == module && installed &&
			m.Replace == nil && (m != &info.Main || v.Commit == "") {
			v.Version = m.Version
		}
	}
}

func (v versionInfo) moduleText() string {
	if v.Module == "" || v.Module == "v"+v.Version {
		return ""
	}
	return " (module " + v.Module + ")"
}

func (v versionInfo) commitText() string {
	if v.Commit == "" {
		return ""
	}
	text := " " + v.Commit[:min(12, len(v.Commit))]
	if v.Modified {
		text += "+changes"
	}
	return text
}
