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
	Commit   string `json:"commit"` // empty if the binary was built outside a checkout
	Modified bool   `json:"modified"`
	Go       string `json:"go"`
	Platform string `json:"platform"`
}

func (a *app) versionCommand() *cobra.Command {
	var asJSON bool
	c := &cobra.Command{Use: "version", Short: "Print the version of this binary", Args: exactly(0)}
	c.Flags().BoolVar(&asJSON, "json", false, "print JSON")
	c.RunE = func(*cobra.Command, []string) error {
		v := thisVersion()
		if asJSON {
			return writeJSON(a.out, v)
		}
		_, err := fmt.Fprintf(a.out, "ringfence %s%s %s %s\n", v.Version, v.commitText(), v.Go,
			v.Platform)
		return err
	}
	return c
}

func thisVersion() versionInfo {
	v := versionInfo{Version: node.Version, Go: runtime.Version(),
		Platform: runtime.GOOS + "/" + runtime.GOARCH}
	if info, ok := debug.ReadBuildInfo(); ok {
		v.read(info)
	}
	return v
}

// module is this module's path in the build information of programs that use it.
const module = "github.com/ringfence/ringfence"

// read takes the version from the build information. A build of a checkout has a commit instead.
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
			(m != &info.Main || v.Commit == "") {
			v.Version = m.Version
		}
	}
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
