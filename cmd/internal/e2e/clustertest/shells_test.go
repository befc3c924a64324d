package clustertest

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// completions asks a shell what it offers for a line, with the script that the command completion
// prints.
var completions = map[string]string{
	"bash": `. /usr/share/bash-completion/bash_completion
. "$SCRIPT"
COMP_LINE=$LINE COMP_POINT=${#LINE} COMP_TYPE=9 COMP_KEY=9
read -ra COMP_WORDS <<<"$LINE"
COMP_CWORD=$((${#COMP_WORDS[@]} - 1))
compopt() { :; }
__start_ringfence
printf '%s\n' "${COMPREPLY[@]}"`,
	"fish": `source $SCRIPT; complete -C "$LINE"`,
	// _describe and compadd work only while a person types.
	"zsh": `compdef() { : }
_describe() { print -l -- ${(P)${@[-1]}} ${(P)${@[-2]}} ${(P)${@[-3]}} }
compadd() { print -l -- $@ }
. $SCRIPT
words=(${=LINE}) CURRENT=${#words}
_ringfence`,
}

// TestShellsComplete has each shell that is installed complete a class, a key and a node.
func TestShellsComplete(t *testing.T) {
	slowtest.Step(t, "shells")
	c := sharedCluster.get(t)
	cmdtest.Run(t, "call", "Counter/shell-key", "Increment", "1", "--server", c.server()).Want(t, 0)
	var s ops.Status
	cmdtest.Run(t, "status", "--json", "--server", c.server()).Decode(t, &s)
	node1 := s.Nodes[0].ID
	exe, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	if err := os.Symlink(exe, filepath.Join(dir, "ringfence")); err != nil {
		t.Fatal(err)
	}
	env := append(os.Environ(), cmdtest.ProgramEnv+"=1", "PATH="+dir+":"+os.Getenv("PATH"),
		"RINGFENCE_SERVER="+c.server(),
		"HOME="+dir)
	for shell, ask := range completions {
		t.Run(shell, func(t *testing.T) {
			path, err := exec.LookPath(shell)
			if err != nil {
				t.Skipf("%s is not installed; the step shells of .ci/run installs it", shell)
			}
			if _, err := os.Stat("/usr/share/bash-completion/bash_completion"); shell == "bash" &&
				err != nil {
				t.Skip("bash-completion is not installed; the step shells of .ci/run installs it")
			}
			make := exec.CommandContext(t.Context(), filepath.Join(dir, "ringfence"), "completion",
				shell)
			make.Env = env
			b, err := make.Output()
			if err != nil {
				t.Fatal(err)
			}
			script := filepath.Join(dir, shell)
			if err := os.WriteFile(script, b, 0o600); err != nil {
				t.Fatal(err)
			}
			for line, want := range map[string]string{
				"ringfence inspect Coun":            "Counter/",
				"ringfence inspect Counter/shell-k": "Counter/shell-key",
				"ringfence remove " + node1[:4]:     node1,
			} {
				sh := exec.CommandContext(t.Context(), path, "-c", ask)
				sh.Env = append(env, "SCRIPT="+script, "LINE="+line)
				if out, err := sh.CombinedOutput(); !strings.Contains(string(out), want) {
					t.Errorf("%q: want %q, got %q (%v)", line, want, out, err)
				}
			}
		})
	}
}
