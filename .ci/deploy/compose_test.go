package deploy

import (
	"slices"
	"strings"
	"testing"
	"time"

	"sigs.k8s.io/yaml"
)

func TestComposeStartsThreePrivateNodes(t *testing.T) {
	var file struct {
		Services map[string]struct {
			Command, Volumes, Ports []string
			Environment             map[string]string
			Grace                   string `json:"stop_grace_period"`
		}
	}
	if err := yaml.Unmarshal([]byte(read(t, files+"compose.yaml")), &file); err != nil {
		t.Fatal(err)
	}
	checkArgs(t, file.Services["certs"].Command)
	delete(file.Services, "certs")
	if len(file.Services) != 3 {
		t.Fatalf("%d services, want 3", len(file.Services))
	}
	for name, s := range file.Services {
		checkArgs(t, s.Command)
		grace, err := time.ParseDuration(s.Grace)
		if err != nil {
			t.Fatal(err)
		}
		checkGrace(t, name, grace)
		for _, want := range []string{name + ":7421", "--bootstrap-expect=3",
			"--data=/var/lib/ringfence/", "--cluster-name=${COMPOSE_PROJECT_NAME}"} {
			if !strings.Contains(strings.Join(s.Command, " "), want) {
				t.Errorf("%s: %q lacks %s", name, s.Command, want)
			}
		}
		if !slices.Contains(s.Volumes, name+":/var/lib/ringfence") {
			t.Errorf("%s has no volume of its own: %q", name, s.Volumes)
		}
		if !slices.Contains(s.Volumes, "certs:"+s.Environment["RINGFENCE_TLS"]+":ro") {
			t.Errorf("%s starts without the CA", name)
		}
		for _, port := range s.Ports {
			if !strings.HasPrefix(port, "127.0.0.1:") {
				t.Errorf("%s publishes %s to other machines", name, port)
			}
		}
	}
}
