package movecmd

import (
	"bytes"
	"context"
	"regexp"

	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/cmd/internal/shell/hook"
	"github.com/ringfence/ringfence/node/deploy"
)

// warnOfFacets returns a warning unless the project's code is known to use no facets. The route
// overlooks those that a base class or a package has made before it was added. A mention fails no
// object, because a package may have the word without any object using a facet.
func warnOfFacets(ctx context.Context, which hook.Project) string {
	const advice = "Their data is not copied, and not all objects that have any can be detected. " +
		"Keep the old Worker until your code has copied that data, unless your objects use none."
	built, err := hook.Workers.Build(ctx, which, nil)
	switch {
	case err != nil:
		return "Warning: cannot tell whether the project uses facets: " +
			shell.OneLine(err.Error()) + "\n" + advice
	case mentionsFacets(built.Upload):
		return "Warning: the project or one of its packages mentions facets. " + advice
	}
	return ""
}

// mentionsFacets ignores dump.js, which has the word too, but never as a property. Where a build
// has merged that file with others, only a property counts.
func mentionsFacets(u *deploy.Upload) bool {
	if regexp.MustCompile(`[^\\]\.facets\b`).Match(u.Code) {
		return true
	}
	if u.Sources == nil {
		return false
	}

	word := regexp.MustCompile(`\bfacets\b`)
	for _, in := range u.Sources.Inputs {
		if !bytes.Contains(in.Content, []byte("_ringfence_facets")) && word.Match(in.Content) {
			return true
		}
	}
	return false
}
