package deploy

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/moby/buildkit/frontend/dockerfile/instructions"
	"github.com/moby/buildkit/frontend/dockerfile/linter"
	"github.com/moby/buildkit/frontend/dockerfile/parser"
)

// dockerfile returns the two stages, and fails on what BuildKit would warn of.
func dockerfile() (build, final instructions.Stage, err error) {
	return parseDockerfile("Dockerfile")
}

func parseDockerfile(name string) (build, final instructions.Stage, err error) {
	f, err := os.Open(files + name)
	if err != nil {
		return build, final, err
	}
	defer f.Close()
	parsed, err := parser.Parse(f)
	if err != nil {
		return build, final, err
	}
	var wrong []error
	for _, w := range parsed.Warnings {
		wrong = append(wrong, errors.New(w.Short))
	}
	lint := linter.New(&linter.Config{Warn: func(rule, _, _, text string, at []parser.Range) {
		wrong = append(wrong, fmt.Errorf("Dockerfile:%d: %s: %s", at[0].Start.Line, rule, text))
	}})
	stages, _, err := instructions.Parse(parsed.AST, lint)
	if err == nil && len(stages) != 2 {
		err = fmt.Errorf("the Dockerfile has %d stages, want 2", len(stages))
	}
	if err = errors.Join(append(wrong, err)...); err != nil {
		return build, final, err
	}
	return stages[0], stages[1], nil
}

// instruction returns the only instruction of its kind in a stage.
func instruction[C instructions.Command](s instructions.Stage) (only C, err error) {
	found := 0
	for _, c := range s.Commands {
		if c, ok := c.(C); ok {
			only = c
			found++
		}
	}
	if found != 1 {
		err = fmt.Errorf("stage %q has %d instructions %T, want 1", s.Name, found, only)
	}
	return only, err
}

func must[C instructions.Command](t *testing.T, s instructions.Stage) C {
	t.Helper()
	c, err := instruction[C](s)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// buildAsDockerfile runs the command of the first stage in this checkout. What it puts in /out
// comes into dir.
func buildAsDockerfile(dir string) error {
	build, _, err := dockerfile()
	if err != nil {
		return err
	}
	arg, err := instruction[*instructions.ArgCommand](build)
	if err != nil {
		return err
	}
	cmd, err := instruction[*instructions.RunCommand](build)
	if err != nil {
		return err
	}
	c := exec.Command("sh", "-c", strings.ReplaceAll(cmd.CmdLine[0], "/out/", dir+"/"))
	c.Dir = root
	c.Env = append(os.Environ(), arg.Args[0].Key+"="+arg.Args[0].ValueString())
	if out, err := c.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w\n%s", cmd.CmdLine[0], err, out)
	}
	return nil
}

// mountVolume gives a directory an empty disk. That of the machine may be nearly full, and the
// node would rightly warn of it.
func mountVolume(t *testing.T, dir string) {
	mount := exec.Command("mount", "-t", "tmpfs", "-o", "size=1g,mode=755,X-mount.mkdir", "tmpfs", dir)
	if out, err := mount.CombinedOutput(); err != nil {
		t.Fatalf("cannot mount the volume: %v\n%s", err, out)
	}

	t.Cleanup(func() {
		if out, err := exec.Command("umount", "--lazy", dir).CombinedOutput(); err != nil {
			t.Errorf("cannot unmount the volume: %v\n%s", err, out)
		}
	})
}

// TestImage runs a node as a container would: it sees only what the Dockerfile copies, as the user
// named there.
func TestImage(t *testing.T) {
	if os.Getuid() != 0 {
		t.Skip("needs root, for chroot")
	}
	_, final, err := dockerfile()
	if err != nil {
		t.Fatal(err)
	}
	id, _, _ := strings.Cut(must[*instructions.UserCommand](t, final).User, ":")
	uid, err := strconv.Atoi(id)
	if err != nil {
		t.Fatal(err)
	}
	image := filepath.Join(t.TempDir(), "image")
	volume := filepath.Join(image, must[*instructions.VolumeCommand](t, final).Volumes[0])
	entry := must[*instructions.EntrypointCommand](t, final).CmdLine[0]
	mountVolume(t, volume)
	if err := errors.Join(os.Chown(volume, uid, uid),
		os.MkdirAll(filepath.Dir(image+tokenFile), 0o755),
		os.WriteFile(image+tokenFile, []byte("sesame"), 0o400), os.Chown(image+tokenFile, uid, uid),
		os.Link(program, filepath.Join(image, entry))); err != nil {
		t.Fatal(err)
	}
	inside := func(args ...string) *exec.Cmd {
		c := exec.CommandContext(t.Context(), entry, args...)
		c.Dir, c.Stderr = "/", t.Output()
		c.SysProcAttr = &syscall.SysProcAttr{Chroot: image,
			Credential: &syscall.Credential{Uid: uint32(uid), Gid: uint32(uid)}}
		return c
	}
	// The usual ports may be taken.
	node := inside(append(must[*instructions.CmdCommand](t, final).CmdLine,
		"--listen=127.0.0.1:0")...)
	out, err := node.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := node.Start(); err != nil {
		t.Fatal(err)
	}
	line, err := bufio.NewReader(out).ReadString('\n')
	addr, serves := strings.CutPrefix(strings.TrimSpace(line), "serving at ")
	if err != nil || !serves {
		t.Fatalf("the node said %q, %v", line, err)
	}
	b, err := inside("status", "--json", "--server", addr).Output()
	var status struct{ Nodes []struct{ HTTP string } }
	if err = errors.Join(err, json.Unmarshal(b, &status)); err != nil || len(status.Nodes) != 1 {
		t.Fatalf("status: %v\n%s", err, b)
	}
	// CMD, the entry point, its arguments
	health := must[*instructions.HealthCheckCommand](t, final).Health.Test
	for i := range health {
		health[i] = strings.Replace(health[i], "127.0.0.1:7422", status.Nodes[0].HTTP, 1)
	}
	if b, err := inside(health[2:]...).Output(); err != nil || string(b) != "ready\n" {
		t.Errorf("%q printed %q, %v", health, b, err)
	}
	if err := errors.Join(node.Process.Signal(syscall.SIGTERM), node.Wait()); err != nil {
		t.Errorf("the node did not stop well: %v", err)
	}
}

// TestDockerfile: the compiler is the one of go.mod, the ports are those of the node, and nothing
// needs a shell.
func TestDockerfile(t *testing.T) {
	build, final, err := dockerfile()
	if err != nil {
		t.Fatal(err)
	}
	_, version, _ := strings.Cut(build.BaseName, ":")
	if !strings.Contains(read(t, root+"/go.mod"), "\ngo "+version+".") {
		t.Errorf("the Dockerfile builds with %s, go.mod wants another version", build.BaseName)
	}
	cmd, entry := must[*instructions.CmdCommand](t, final), must[*instructions.EntrypointCommand](t,
		final)
	if health := must[*instructions.HealthCheckCommand](t, final).Health.Test; cmd.PrependShell ||
		entry.PrependShell || health[0] != "CMD" {
		t.Error("the image has no shell: write commands as [\"…\"]")
	}
	checkArgs(t, cmd.CmdLine)
	for _, c := range final.Commands {
		if c, ok := c.(*instructions.CopyCommand); ok &&
			(c.From != build.Name || !strings.HasPrefix(c.SourcePaths[0], "/out/")) {
			t.Errorf("%s: the first stage, %s, puts everything into /out", c, build.Name)
		}
	}
	if got := must[*instructions.ExposeCommand](t,
		final).Ports; strings.Join(got, " ") != "7420 7421 7421/udp 7422 7423" {
		t.Errorf("EXPOSE %v", got)
	}
}

func TestImageWithNodeJSRunsLikeThePlainOne(t *testing.T) {
	if _, _, err := parseDockerfile("v8.Dockerfile"); err != nil {
		t.Fatal(err)
	}
	_, plain, _ := strings.Cut(read(t, files+"Dockerfile"), "\nUSER ")
	_, other, _ := strings.Cut(read(t, files+"v8.Dockerfile"), "\nUSER ")
	if plain == "" || plain != other {
		t.Errorf("from USER on, v8.Dockerfile has\n%s\nwant\n%s", other, plain)
	}
}
