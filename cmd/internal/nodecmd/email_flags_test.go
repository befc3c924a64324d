//go:build slow

package nodecmd

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/node"
)

func TestTheBounceAddressIsReadAsPeopleTypeIt(t *testing.T) {
	for given, want := range map[string]string{
		"bounces@example.com":      "",
		" <Bounces@Example.COM> ":  "",
		"bounces@example.com.":     "",
		"bounces":                  "such as bounces@example.com",
		"*@example.com":            "such as bounces@example.com",
		"help+bounces@example.com": "without a +",
		"bounces@mail.example.com": "not in --email-domains",
	} {
		f := emailFlags{bounces: given, domains: []string{"example.com"}}
		err := f.checkBounces()
		all, _ := f.args()
		if want == "" && (err != nil || !slices.Contains(all, "bounces@example.com")) ||
			want != "" && (err == nil || !strings.Contains(err.Error(), want)) {
			t.Errorf("%q: got %q, %v, want the error %q", given, all, err, want)
		}
	}
}

func TestLMTPNeedsAPortThatCanBeBound(t *testing.T) {
	for addr, isValid := range map[string]bool{
		":7424": true, "127.0.0.1:0": true, "[::1]:24": true, "localhost:smtp": true,
		"unix:/run/x": false, "unix:private": false, "inet:127.0.0.1:7424": false,
		":65536": false, ":-1": false, "127.0.0.1:": false, "/run/x": false,
	} {
		if err := (&emailFlags{lmtp: addr}).checkLMTP(); (err == nil) != isValid {
			t.Errorf("%s: got %v", addr, err)
		}
	}
}

func TestSecretFilesAreReadAsEditorsSaveThem(t *testing.T) {
	file := filepath.Join(t.TempDir(), "secret")
	for _, content := range []string{"pé\n", "pé \r\n\r\n", "\xef\xbb\xbfpé\r\n",
		"\xff\xfep\x00\xe9\x00\r\x00\n\x00", "\xfe\xff\x00p\x00\xe9"} {
		if err := os.WriteFile(file, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		if got, err := ReadEmailPassword(file); got != "pé" {
			t.Errorf("the password %q: got %q, %v", content, got, err)
		}
		cfg := &node.Config{BackupKeyFiles: []string{file}}
		if got, err := readBackupKeys(cfg); got != "pé\n" {
			t.Errorf("the backup's key %q: got %q, %v", content, got, err)
		}
	}

	const latin1 = "p\xe9"
	if err := os.WriteFile(file, []byte(latin1), 0o600); err != nil {
		t.Fatal(err)
	}
	if got, err := ReadEmailPassword(file); got != latin1 {
		t.Errorf("a password in Latin-1: got %q, %v", got, err)
	}
}
