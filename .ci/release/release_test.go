//go:build slow

package main

import (
	"archive/zip"
	"debug/buildinfo"
	"encoding/json"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
)

func TestChecksumsCoverEveryFile(t *testing.T) {
	m := newMachine(t, "sha256sum")
	m.wantText(m.runScript("cd dist; sha256sum --strict -c checksums.txt"),
		strings.Fields(m.runScript("cd dist; echo *.tar.gz *.tar *.tgz"))...)
	for _, file := range m.listZips() {
		m.wantText(m.readFile(dist+"/checksums.txt"), filepath.Base(file))
	}
}

// listZips returns the archives for Windows. A build with --host has none.
func (m *machine) listZips() []string {
	files, err := filepath.Glob(dist + "/*.zip")
	m.check(err)
	if len(files) == 0 && os.Getenv("RELEASE_PLATFORMS") == "all" {
		m.Error("the release has no archive for Windows")
	}
	return files
}

// unpackZip writes the files of an archive into the home directory.
func (m *machine) unpackZip(file string) {
	archive, err := zip.OpenReader(file)
	m.check(err)
	defer archive.Close()
	names := []string{"ringfence.exe", "LICENSE", "THIRD_PARTY_NOTICES", "llms-full.txt"}
	for _, name := range names {
		data, err := fs.ReadFile(archive, name)
		m.check(err)
		m.check(os.WriteFile(filepath.Join(m.home, name), data, 0o644))
	}
}

func TestArchivesHaveTheLicenceOfEveryLinkedModule(t *testing.T) {
	m := newMachine(t, "tar", "gzip")
	for file := range strings.FieldsSeq(m.runScript("echo dist/*.tar.gz")) {
		m.runScript("tar -xf " + file + " ringfence LICENSE THIRD_PARTY_NOTICES")
		m.wantNotices("ringfence")
	}
	for _, file := range m.listZips() {
		m.unpackZip(file)
		m.wantNotices("ringfence.exe")
	}
}

func TestArchivesHaveTheManual(t *testing.T) {
	const page = "\nPage: cmd/docs/install.md\n\n# Installing Ringfence\n"
	m := newMachine(t, "tar", "gzip")
	for file := range strings.FieldsSeq(m.runScript("echo dist/*.tar.gz")) {
		m.wantText(m.runScript("tar -xOf "+file+" llms-full.txt"), page)
	}
	for _, file := range m.listZips() {
		m.unpackZip(file)
		m.wantText(m.readFile(m.home+"/llms-full.txt"), page)
	}
}

// wantNotices compares an unpacked binary with the notices beside it.
func (m *machine) wantNotices(binary string) {
	info, err := buildinfo.ReadFile(filepath.Join(m.home, binary))
	m.check(err)
	m.wantText(info.String(), "CGO_ENABLED=0", "-trimpath=true", "vcs.revision=")
	if strings.Contains(info.String(), "-gcflags=") {
		m.Errorf("%s is compiled with -gcflags, which a release must not inherit:\n%s", binary, info)
	}
	want := []string{"Go: LICENSE", "Mozilla Public License", "Fabrice Bellard",
		"Bigelow & Holmes", ": internal/arenaskl/LICENSE", ": NOTICE"}
	for _, dep := range info.Deps {
		want = append(want, "\n"+dep.Path+"@"+dep.Version+": ")
	}
	m.wantText(m.readFile(m.home+"/THIRD_PARTY_NOTICES"), want...)
}

func TestArchivedBinaryServesUnderLoad(t *testing.T) {
	m := newMachine(t, "tar", "gzip")
	version := strings.Fields(m.followPage("archive"))[1]
	m.wantText(m.readFile(dist+"/checksums.txt"), "ringfence_"+version+"_linux_"+runtime.GOARCH)
	var runs []struct {
		Ops   int
		Check struct{ OK bool }
	}
	m.check(json.Unmarshal([]byte(m.runScript("./ringfence bench spread --short --json")), &runs))
	if len(runs) != 1 || runs[0].Ops == 0 || !runs[0].Check.OK {
		t.Errorf("bench spread: %+v", runs)
	}
}

func TestGoInstallsFromAClone(t *testing.T) {
	m := newMachine(t)
	checkout, err := filepath.Abs(root)
	m.check(err)
	m.env = append(os.Environ(), "CHECKOUT="+checkout, "GOBIN="+m.home+"/bin")
	m.runScript(`cd "$CHECKOUT"` + m.readPart("go"))
	m.runScript("bin/ringfence init --go shop")
	m.wantText(m.readFile(m.home+"/shop/go.mod"), checkout)
}

// The module comes from a repository without tags, and all others from this machine's cache.
func TestGoInstallsFromAGitURL(t *testing.T) {
	m := newMachine(t)
	checkout, err := filepath.Abs(root)
	m.check(err)
	m.env = append(os.Environ(), "CHECKOUT="+checkout)
	modules := m.runScript(`export GIT_DIR="$PWD/ringfence.git" GIT_WORK_TREE=.
		cd "$CHECKOUT"
		git init -q; git add -A; git -c user.name=t -c user.email=t@example.com commit -qm t
		unset GIT_DIR GIT_WORK_TREE
		go mod download; go list -m all >/dev/null; go env GOMODCACHE`)
	m.env = append(m.env, "GOBIN="+m.home+"/bin", "GOMODCACHE="+m.home+"/modules",
		"GOPROXY=file://"+modules+"/cache/download", "GOSUMDB=off", "GOTOOLCHAIN=local",
		"GOPRIVATE="+strings.TrimPrefix(repository, "https://"), "GIT_CONFIG_COUNT=1",
		"GIT_CONFIG_KEY_0=url.file://"+m.home+"/ringfence.git.insteadOf",
		"GIT_CONFIG_VALUE_0="+repository,
		// With the release's flags, the dependencies are already compiled.
		"GOFLAGS=-modcacherw -trimpath", "CGO_ENABLED=0")
	m.runScript("go install " + strings.TrimPrefix(repository, "https://") + "/cmd/ringfence@latest")
	m.wantText(m.runScript("bin/ringfence version"), "(module v0.0.0-")
	m.runScript("bin/ringfence init hello; bin/ringfence init --go shop") // needs embedded files
}
