package binding

import (
	"errors"
	"strconv"
	"strings"
)

// A Lack is something that a project asks for, and does not get. Exactly one field is set.
type Lack struct {
	Binding Binding // also a trigger; a cron trigger is one whose expression is invalid
	Key     string  // of the Wrangler file
	Handler string  // that nothing calls
}

// LackBinding returns the Lack of a binding with a name in env.
func LackBinding(name, kind string) Lack {
	return Lack{Binding: Binding{Name: name, Kind: Kind(kind)}}
}

func (l Lack) String() string {
	switch {
	case l.Key != "":
		return l.Key
	case l.Handler != "":
		return "the handler " + l.Handler
	}
	return l.Binding.Describe()
}

// IsMistake reports whether Ringfence has the feature, and the project has it wrong.
func (l Lack) IsMistake() bool { return l.Binding.Kind == Cron }

// isHarmless reports whether l stops no deployment. Frameworks generate these, so the user could
// not remove them.
func (l Lack) isHarmless() bool { return l.Handler != "" || l.Binding.Kind == Images }

// DescribeLacks returns the text of each Lack.
func DescribeLacks(lacks []Lack) (all []string) {
	for _, l := range lacks {
		all = append(all, l.String())
	}
	return all
}

// WarnOfLacks returns the warnings that nobody else gives. The deployment names the bindings, and
// the reader of the Wrangler file explains the mistakes.
func WarnOfLacks(lacks []Lack) (all []string) {
	for _, l := range lacks {
		if l.Binding.Name == "" && !l.IsMistake() {
			all = append(all, l.String()+" is not supported by Ringfence")
		}
	}
	return all
}

// CheckLacks returns an error if some of the lacks stop a deployment. override tells the user how
// to deploy in spite of them.
func CheckLacks(lacks []Lack, override string) error {
	var features, parts []string
	for _, l := range lacks {
		if l.IsMistake() {
			parts = append(parts, "invalid cron expression "+strconv.Quote(l.Binding.Target))
		} else if !l.isHarmless() {
			features = append(features, l.String())
		}
	}

	if len(parts) > 0 {
		parts = append(parts, "correct that, or "+override+" to deploy without it")
	}
	if len(features) > 0 {
		parts = append(parts, "Ringfence does not have "+strings.Join(features, ", "),
			"remove that, or "+override+" to deploy without it")
	}
	if len(parts) == 0 {
		return nil
	}
	return errors.New(strings.Join(parts, "; "))
}
