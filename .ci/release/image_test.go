//go:build slow

package main

import (
	"crypto/x509"
	"encoding/json"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"syscall"
	"testing"
)

const hostImage = "dist/ringfence_*_image_" + runtime.GOARCH + ".tar"

func TestImagesAreBothOCIAndDockerArchives(t *testing.T) {
	m := newMachine(t, "skopeo")
	for file := range strings.FieldsSeq(m.runScript("echo dist/*.tar")) {
		for _, image := range []string{"oci-archive:" + file,
			"docker-archive:" + file + ":" + imageName} {
			arch := m.runScript("skopeo inspect --format '{{.Architecture}}' " + image)
			m.wantText(file, "_"+arch+".tar")
			m.wantText(m.runScript("skopeo inspect --config --raw "+image), "/readyz")
		}
	}
}

// The node sees only the image's files and its token, and has the image's user and command.
func TestImageServesFromItsUnpackedLayers(t *testing.T) {
	if os.Getuid() != 0 {
		t.Skip("needs root, for chroot")
	}
	m := newMachine(t, "skopeo", "umoci")
	m.runScript("skopeo copy oci-archive:$(echo " + hostImage + `) oci:layout:latest
		umoci unpack --image layout:latest bundle`)
	var config struct {
		Process struct {
			User      syscall.Credential
			Args, Env []string
			Cwd       string
		}
	}
	m.check(readJSON(m.home+"/bundle/config.json", &config))
	p, rootfs := config.Process, m.home+"/bundle/rootfs"
	if p.User.Uid == 0 || p.User.Gid == 0 {
		t.Errorf("the image runs as %+v", p.User)
	}
	roots := m.readFile(rootfs + "/etc/ssl/certs/ca-certificates.crt")
	if n := strings.Count(roots, "BEGIN CERTIFICATE"); n < 50 ||
		!x509.NewCertPool().AppendCertsFromPEM([]byte(roots)) {
		t.Errorf("the image's %d root certificates are too few or unreadable", n)
	}
	m.check(os.WriteFile(rootfs+"/etc/ringfence/token", []byte("sesame"), 0o400))
	m.check(os.Chown(rootfs+"/etc/ringfence/token", nonroot, nonroot))
	inside := func(args ...string) *exec.Cmd {
		c := exec.CommandContext(t.Context(), p.Args[0], args...)
		c.Dir, c.Env = p.Cwd, p.Env
		c.SysProcAttr = &syscall.SysProcAttr{Chroot: rootfs, Credential: &p.User}
		return c
	}
	// The usual ports may be taken.
	addr, stop := m.startServer(inside(append(p.Args[1:], "--listen=127.0.0.1:0",
		"--timing=slow")...), `^serving at (\S+)`)
	if got := m.runCommand(inside("call", "Counter/a", "Increment", "1",
		"--server", addr)); got != "1" {
		t.Errorf("the call returned %q, want 1", got)
	}
	var status struct{ Nodes [1]struct{ HTTP string } }
	text := m.runCommand(inside("status", "--json", "--server", addr))
	m.check(json.Unmarshal([]byte(text), &status))
	m.wantText(m.runCommand(inside("probe", "http://"+status.Nodes[0].HTTP+"/readyz")), "ready")
	stop()
}
