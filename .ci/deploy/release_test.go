package deploy

import (
	"encoding/json"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/moby/buildkit/frontend/dockerfile/instructions"
)

// The deployment files must work with either image.
func TestReleaseImageMatchesTheDockerfile(t *testing.T) {
	_, final, err := dockerfile()
	if err != nil {
		t.Fatal(err)
	}
	var image struct {
		User                  string
		Env, Entrypoint, Cmd  []string
		Volumes, ExposedPorts map[string]struct{}
		Healthcheck           json.RawMessage
	}
	if err := json.Unmarshal([]byte(read(t, root+"/.ci/release/image.json")), &image); err != nil {
		t.Fatal(err)
	}
	var check instructions.HealthCheckCommand
	if err := json.Unmarshal(image.Healthcheck, &check.Health); err != nil {
		t.Fatal(err)
	}
	var ports, env []string
	for _, port := range slices.Sorted(maps.Keys(image.ExposedPorts)) {
		ports = append(ports, strings.TrimSuffix(port, "/tcp"))
	}
	for _, pair := range must[*instructions.EnvCommand](t, final).Env {
		env = append(env, pair.Key+"="+pair.Value)
	}
	volumes := slices.Sorted(maps.Keys(image.Volumes))
	for name, pair := range map[string][2]any{
		"USER":        {image.User, must[*instructions.UserCommand](t, final).User},
		"ENV":         {image.Env, env},
		"ENTRYPOINT":  {image.Entrypoint, must[*instructions.EntrypointCommand](t, final).CmdLine},
		"CMD":         {image.Cmd, must[*instructions.CmdCommand](t, final).CmdLine},
		"VOLUME":      {volumes, must[*instructions.VolumeCommand](t, final).Volumes},
		"EXPOSE":      {ports, must[*instructions.ExposeCommand](t, final).Ports},
		"HEALTHCHECK": {check.Health, must[*instructions.HealthCheckCommand](t, final).Health},
	} {
		if !reflect.DeepEqual(pair[0], pair[1]) {
			t.Errorf("%s: image.json has %v, the Dockerfile %v", name, pair[0], pair[1])
		}
	}
}
