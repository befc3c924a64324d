package plan

import (
	"errors"
	"strings"
	"testing"
)

func secretOf(worker string) *Change {
	return &Change{Kind: KindPutSecret, Worker: worker, Secret: "KEY", Value: "v"}
}

func undeployOf(worker string) *Change { return &Change{Kind: KindUndeploy, Worker: worker} }

func guarded(c *Change) *Change {
	c.Preview = true
	return c
}

// classless is shopChange without the class, which would prevent a plain undeploy.
func classless(worker, preview string) *Change {
	c := shopChange(worker, preview)
	c.Code.Exports, c.Code.Migrations = nil, nil
	return c
}

func TestPreviewFlagRefusesOrdinaryWorkers(t *testing.T) {
	for name, changes := range map[string][]*Change{
		"deployed":               {shopChange("x", "")},
		"only secrets":           {secretOf("x")},
		"secrets of both kinds":  {guarded(secretOf("x")), secretOf("x")},
		"deployed after secrets": {guarded(secretOf("x")), shopChange("x", "")},
		"undeployed":             {classless("x", ""), undeployOf("x")},
		"being removed":          {shopChange("x", ""), removalOf("x")},
	} {
		t.Run(name, func(t *testing.T) {
			s := shopTable{t: t}
			s.takes(changes...)
			for _, c := range []*Change{secretOf("x"), undeployOf("x"), removalOf("x"),
				{Kind: KindBulkSecrets, Worker: "x"},
				{Kind: KindDeleteSecret, Worker: "x", Secret: "KEY"}} {
				s.refuses(guarded(c), "not a preview")
			}
			if r, err := s.PlanPreviewRemoval("x", nil); err == nil {
				t.Errorf("%+v would go", r)
			}
			if _, err := s.PlanPreviewRemoval("x", &Scope{}); !errors.Is(err, ErrScope) {
				t.Errorf("a token for other Workers gets %v", err)
			}
			s.remove("x") // without the flag
		})
	}
}

func TestPreviewFlagAcceptsEachStageOfAPreview(t *testing.T) {
	for name, changes := range map[string][]*Change{
		"unused":             nil,
		"only secrets":       {guarded(secretOf("x"))},
		"deployed":           {shopChange("x", "x")},
		"older recipe":       {secretOf("x"), shopChange("x", "x"), secretOf("x")},
		"only its auxiliary": {shopChange("x-api", "x")},
		"undeployed":         {classless("x", "x"), undeployOf("x")},
	} {
		t.Run(name, func(t *testing.T) {
			s := shopTable{t: t}
			s.takes(changes...)
			s.takes(guarded(secretOf("x")), guarded(secretOf("x")), guarded(removalOf("x")))

			r, err := s.PlanPreviewRemoval("x", nil)
			if err != nil || r.Number == 0 {
				t.Fatalf("the repeated removal has %+v: %v", r, err)
			}
			s.FinishRemoval("x", r.Number)
			if r, err := s.PlanPreviewRemoval("x", nil); err != nil || !r.IsEmpty() {
				t.Errorf("%+v remains: %v", r, err)
			}
			for key := range s.Names.Tags {
				if !strings.Contains(key, infixFormerHost) {
					t.Errorf("%s remains", key)
				}
			}
		})
	}
}

func TestAuxiliaryWorkerTakesSecretsButIsNoWholePreview(t *testing.T) {
	s := shopTable{t: t}
	s.takes(guarded(secretOf("x-api")), shopChange("x-api", "x"), shopChange("x", "x"),
		guarded(secretOf("x-api")))
	s.refuses(guarded(removalOf("x-api")), "a part of the preview x")
	s.takes(guarded(removalOf("x")))
}

func TestPreviewSparesWhatAnEarlierWorkerLeft(t *testing.T) {
	deletion := classless("x", "")
	deletion.Code.Manifest = "without-the-class"
	deletion.Code.Migrations = []Migration{{Tag: "v1"}, {Tag: "v2", Deleted: []string{"Cart"}}}
	s := shopTable{t: t}
	s.takes(shopChange("x", ""), deletion, undeployOf("x"), classless("x", "x"))
	if r := s.remove("x"); len(r.Classes) > 0 || len(r.Stores) != 1 || r.Stores[0] == orders {
		t.Errorf("%+v goes with the preview", r)
	}

	// A neighbour has bound the store, so only the deleted class tells of the earlier Worker.
	s.takes(classless("other", ""), guarded(secretOf("x")), guarded(removalOf("x")))
	if r := s.Unfinished("x"); len(r.Classes)+len(r.Stores) > 0 {
		t.Errorf("%+v goes with the secrets", r)
	}
}

func TestRebasedPreviewIsToldToStartAgain(t *testing.T) {
	rebased := func(worker, preview string) *Change {
		c := shopChange(worker, preview)
		c.Code.Exports = []string{"Cart", "User"}
		c.Code.Migrations = []Migration{{Tag: "v1", New: []string{"User"}},
			{Tag: "v2", New: []string{"Cart"}}}
		return c
	}
	s := shopTable{t: t}
	s.takes(shopChange("shop", ""), shopChange("pr-api", "pr"))
	s.refuses(rebased("shop", ""), "take it out")
	s.refuses(rebased("pr-api", "pr"), "`ringfence undeploy pr --delete-data --yes`")

	s.remove("pr")
	wrong := rebased("pr-api", "pr")
	wrong.Code.Migrations[0].New = []string{"Cart"}
	s.refuses(wrong, "take it out")
	s.takes(rebased("pr-api", "pr"))
}

func TestNewPreviewTakesAShortenedList(t *testing.T) {
	shortened := func(worker, preview, from string) *Change {
		c := shopChange(worker, preview)
		c.Code.Migrations = []Migration{{Tag: "v2", Renamed: map[string]string{from: "Cart"}}}
		return c
	}
	s := shopTable{t: t}
	s.takes(shortened("pr-api", "pr", "Bag"), classless("shop", ""), classless("old-api", "old"))
	s.refuses(shortened("shop", "", "Bga"), "there is no class Bga to rename")
	s.refuses(shortened("old-api", "old", "Bag"), "`ringfence undeploy old --delete-data --yes`")

	s.remove("old")
	s.takes(shortened("old-api", "old", "Bag"))
}
