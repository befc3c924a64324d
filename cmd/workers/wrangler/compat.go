package wrangler

import (
	"bytes"
	"slices"
	"strings"
	"time"

	"github.com/ringfence/ringfence/actor/workers/compat"
	"github.com/ringfence/ringfence/node/deploy"
)

// storedStubsFlag lets a Worker on Cloudflare put stubs into storage.
const storedStubsFlag = "allow_irrevocable_stub_storage"

// readCompat reads compatibility_date and compatibility_flags.
func (p *Project) readCompat(date, flags *value) {
	s := compat.Settings{Date: date.text(),
		Flags: slices.Compact(slices.Sorted(slices.Values(flags.texts())))}
	if _, err := time.Parse(time.DateOnly, s.Date); err != nil && s.Date != "" {
		date.fail("%s %q is not a date; write it as YYYY-MM-DD", date.path, s.Date)
	} else if s.Date > compat.LatestDate {
		p.warn(date, "%s %s is treated as %s, the latest that this version of Ringfence knows",
			date.path, s.Date, compat.LatestDate)
	}
	for _, v := range flags.list() {
		if v.text() == storedStubsFlag {
			p.warn(v, "the flag %s has no effect: stored stubs are not supported by Ringfence; "+
				"store a name or an ID", storedStubsFlag)
		} else if err := s.CheckFlag(v.text()); err != nil {
			p.warn(v, "%v", err)
		}
	}
	p.date, p.Compat, p.upload.Compat = date, s, s
}

// maxHandWritten is the size from which a file counts as the output of a build.
const maxHandWritten = 128 << 10

// warnOfOverrides names the flags that do not follow the date. It searches only the project's own
// files: packages mention nearly every API, and support both sides of a flag. The output of a build
// has the packages in it, so that is not searched either.
func (p *Project) warnOfOverrides(sources *deploy.Sources) {
	if p.Compat.Date == "" || sources == nil || p.redirected || p.code.noBundle || p.pages != nil {
		return
	}
	names := p.Compat.ListOverrides(func(word string) bool {
		for _, in := range sources.Inputs {
			if in.Own && len(in.Content) < maxHandWritten && bytes.Contains(in.Content, []byte(word)) {
				return true
			}
		}
		return false
	})
	if len(names) > 0 {
		p.warn(p.date, "despite %s %s, Ringfence behaves as with %s; that rarely matters, so do "+
			"nothing if you only install this project; its author can test it with these in "+
			"compatibility_flags, which ends this warning",
			p.date.path, p.Compat.Date,
			strings.Join(names, ", "))
	}
}
