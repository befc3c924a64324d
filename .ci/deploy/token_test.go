package deploy

import (
	"io/fs"
	"os"
	"regexp"
	"strings"
	"testing"
)

// Without a token, a node trusts a local proxy that runs as root or as its own user.
func TestEveryDeploymentHasAToken(t *testing.T) {
	withToken := regexp.MustCompile(`node\W+--data=.*--admin-token-file=` + tokenFile)
	for _, name := range []string{"Dockerfile", "ringfence.service", page} {
		text := strings.ReplaceAll(read(t, files+name), "\\\n", "")
		if !withToken.MatchString(text) {
			t.Errorf("%s starts a node without %s", name, tokenFile)
		}
	}
	set, _, _ := manifests(t)
	for _, e := range set.Spec.Template.Spec.Containers[0].Env {
		if e.Name == "RINGFENCE_TOKEN" {
			secret := e.ValueFrom.SecretKeyRef
			if !strings.Contains(read(t, files+page),
				"create secret generic "+secret.Name+" --from-file="+secret.Key+"\n") {
				t.Errorf("containers.md does not make the secret %v", secret)
			}
			return
		}
	}
	t.Error("kubernetes.yaml has no RINGFENCE_TOKEN")
}

func TestNoDeploymentIsOpen(t *testing.T) {
	err := fs.WalkDir(os.DirFS(files), ".", func(name string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() &&
			strings.Contains(strings.ToLower(read(t, files+name)), "insecure") {
			t.Errorf("%s starts a node without TLS", name)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}
