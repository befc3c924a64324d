package deploy

import (
	"fmt"
	"reflect"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/actor/workers/compat"
	"github.com/ringfence/ringfence/node/deploy/plan"
)

// storeVersion returns a cluster whose Worker "w" runs a version with the settings. Its files must
// be read in turn: the manifest, then the code.
func storeVersion(t *testing.T, s compat.Settings) (senderFunc, *plan.Version) {
	p, err := (&Upload{Code: []byte("code"), Compat: s}).pack()
	if err != nil {
		t.Fatal(err)
	}
	v := plan.Version{ID: "v", Manifest: p.manifest}
	w := &plan.Worker{Split: plan.Split{Stable: v.ID}, Versions: []plan.Version{v}}
	last, next := []byte("code"), p.files[p.manifest]
	return func(name string) (*response, error) {
		if name == requestList {
			return &response{Table: &plan.Table{Workers: map[string]*plan.Worker{"w": w}}}, nil
		}
		last, next = next, last
		return &response{Data: last, Size: len(last)}, nil
	}, &v
}

const sixMarks = `,"intl":true,"hides_exports":true,"streams_flow":true,"since_050":true,` +
	`"since_060":true,"since_070":true`

// dropMarks gives p the manifest that is recorded in testdata.
func (p *packed) dropMarks() {
	p.manifest = p.add([]byte(strings.Replace(string(p.files[p.manifest]), sixMarks, "", 1)))
}

func TestNewVersionHasAllMarksForThePreviousRelease(t *testing.T) {
	_, v := storeVersion(t, compat.Settings{})
	want := fmt.Appendf(nil, `{"code":%q%s}`, hashOf([]byte("code")), sixMarks)
	if v.Manifest != hashOf(want) {
		t.Errorf("the manifest is not %s", want)
	}
}

func TestVersionKeepsItsDateAndFlags(t *testing.T) {
	want := compat.Settings{Date: "2025-01-01", Flags: []string{"nodejs_compat"}}
	s, v := storeVersion(t, want)
	u, err := Download(t.Context(), s, "w", v)
	if err != nil || !reflect.DeepEqual(u.Compat, want) {
		t.Errorf("downloaded %+v, %v", u, err)
	}
	p, err := (&asker{sender: s}).code(t.Context(), v.Manifest)
	if err != nil || !reflect.DeepEqual(p.Compat, want) {
		t.Errorf("runs %+v, %v", p, err)
	}
}

func TestDeploymentNamesWhatTheDateChanges(t *testing.T) {
	for _, c := range []struct{ worker, from, to, want string }{
		{"w", "", "2025-01-01", "deleteAll keeps the alarm (delete_all_deletes_alarm)"},
		{"w", "2025-01-01", "2026-06-01", "as Blob (no_websocket_standard_binary_type)"},
		{"w", "2025-01-01", "2025-01-01", ""},
		{"w", "", "2026-06-01", ""},
		{"new", "", "2025-01-01", ""},
	} {
		s, _ := storeVersion(t, compat.Settings{Date: c.from})
		list, _ := s(requestList)
		d := &deployment{asker: asker{sender: s}}
		d.warnOfCompat(t.Context(), list.Table,
			&Upload{Worker: c.worker, Compat: compat.Settings{Date: c.to}})
		got := strings.Join(d.result.Warnings, "\n")
		if !strings.Contains(got, c.want) || c.want == "" && got != "" {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

func TestStoredVersionRunsAndReopensWithAnyMarks(t *testing.T) {
	code := []byte("code")
	for _, marks := range []string{"", `,"intl":true,"since_060":true`, sixMarks} {
		stored := fmt.Appendf(nil, `{"code":%q%s}`, hashOf(code), marks)
		v := &plan.Version{Manifest: hashOf(stored)}
		last, next := code, stored
		s := senderFunc(func(string) (*response, error) {
			last, next = next, last
			return &response{Data: last, Size: len(last)}, nil
		})

		p, err := (&asker{sender: s}).code(t.Context(), v.Manifest)
		if err != nil || string(p.Code) != "code" {
			t.Errorf("%s runs as %+v, %v", stored, p, err)
		}

		u, _, err := Reopen(t.Context(), s, "w", v)
		if err != nil {
			t.Fatal(err)
		}
		if again, err := u.pack(); err != nil || again.manifest != v.Manifest {
			t.Errorf("%s is reopened as %+v, %v", stored, again, err)
		}
	}
}
