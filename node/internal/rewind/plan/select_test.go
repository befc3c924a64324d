package plan_test

import (
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/node/internal/rewind/plan"
	"github.com/ringfence/ringfence/store/shard"
	"github.com/ringfence/ringfence/transport"
)

// selectAfter plays the history of one object, each step in a log file whose number is the step's,
// from 1. The step "|" is the restore point. It describes what a selection of the version finds.
// The version "undo" selects the rewind to step 1, with "|" as its undo point.
func selectAfter(version, steps string) string {
	const class, key = "C", "k"
	prefix := shard.ObjectPrefix(class, key)
	batches := map[string][]shard.Write{
		"puts":     {{Key: append(shard.ObjectPrefix(class, key), 'x'), Value: []byte("1")}},
		"clears":   {{Key: prefix, End: shard.PrefixEnd(prefix), Delete: true}},
		"arms":     {{Key: shard.MetaKey(class, key, shard.MetaAlarm), Value: []byte("1")}},
		"disarms":  {{Key: shard.MetaKey(class, key, shard.MetaAlarm), Delete: true}},
		"connects": {{Key: shard.MetaKey(class, key, shard.MetaSockets), Value: []byte("1")}},
		"replies":  {{Key: shard.MetaKey(class, key, shard.MetaReply), Value: []byte("1")}},
		"commits":  {{Key: shard.MetaKey(class, key, shard.MetaFolding), Value: []byte{}}},
	}

	var sel *plan.Selector
	var earlier []shard.Write
	var stamper shard.Stamper
	running := ""
	for i, step := range strings.Split(steps, ", ") {
		file := uint64(i + 1)
		who, what, _ := strings.Cut(step, " ")
		var ws []shard.Write
		switch who {
		case "|":
			sel = plan.NewSelector(version, file, fileOf)
			if version == "undo" {
				sel = plan.NewUndoSelector(map[string]string{key: "1"}, file, fileOf)
			}
		case "delete":
			ws, stamper = stamper.Stamp(class, key, "", batches["clears"])
			ws = append(ws, batches["clears"][0], shard.StampDeletion(class, key))
		case "unstamped":
			ws = batches[what]
		case "rewind":
			ws, stamper = stamper.Stamp(class, key, "", batches["puts"])
			bookmark, asker, _ := strings.Cut(what, " by ")
			ws = slices.Concat(ws, batches["puts"], shard.StampRewind(class, key, bookmark, asker))
		default:
			if who = strings.TrimPrefix(who, "host"); who != "" && who != running {
				running, stamper = who, 0
			}
			if who == "" || !stamper.Covers(batches[what]) {
				ws, stamper = stamper.Stamp(class, key, who, batches[what])
			}
			ws = append(ws, batches[what]...)
		}

		if sel == nil {
			earlier = append(earlier, ws...)
		} else {
			sel.Add(file, ws)
		}
	}

	if sel.Unstamped(class) != nil {
		sel.AddEarlier(earlier)
	}
	all, err := sel.End(class)
	if err != nil {
		return "refused"
	}
	return describeCounts(plan.Count(all))
}

func fileOf(bookmark string) uint64 {
	n, _ := strconv.ParseUint(bookmark, 10, 64)
	return n
}

func describeCounts(c transport.RewindCounts) string {
	return strings.Repeat("found", c.Objects) + strings.Repeat(" earlier", c.EarlierWrites) +
		strings.Repeat(" later", c.LaterWrites) + strings.Repeat(" operator", c.OperatorWrites)
}

func TestSelectionHasExactlyWhatAVersionWrote(t *testing.T) {
	const none, found, foundWithLater = "", "found", "found later"
	for _, c := range []struct{ steps, ofBad, ofAny string }{
		{"bad puts, |", none, none},
		{"|, bad puts", found, found},
		{"bad puts, |, bad puts", found, found},
		{"bad puts, |, good puts", none, found},
		{"bad puts, |, bad puts, good puts", foundWithLater, found},
		{"good puts, |, good puts", none, found},
		{"good puts, |, good puts, bad puts", "found earlier", found},
		{"|, good puts, bad puts", "found earlier", found},
		{"|, good puts, bad puts, good puts", "found earlier later", found},
		{"bad puts, |, bad puts, good puts, bad puts", foundWithLater, found},
		{"|, good puts, rewind 1, bad puts", found, found},
		{"|, host puts, bad puts", "found operator", found},
		{"|, bad puts, host puts", "found operator", found},
		{"good puts, |, rewind 1, bad puts", "found operator", found},
		{"|, delete, bad puts", "found operator", found},
		{"|, bad puts, host clears", "found operator", found},
		{"|, bad puts, delete", none, found},
		{"bad puts, |, bad puts, delete, good puts", none, found},
		{"|, bad puts, delete, rewind 2", found, found},
		{"good puts, |, rewind 1 by bad", found, found},
		{"|, good puts, rewind 1 by bad", found, none},
		{"good puts, |, rewind 1 by bad, rewind 2", none, none},
		{"good puts, |, rewind 1 by good", none, found},
		{"|, bad puts, rewind 1 by good", none, none},
		{"|, bad puts, rewind 2 by good", foundWithLater, found},
		{"|, bad puts, good puts, bad puts", foundWithLater, found},
		{"good puts, |, bad clears", found, found},
		{"good puts, |, bad clears, good puts", foundWithLater, found},
		{"bad clears, |, bad disarms", found, found},
		{"bad clears, |, bad puts", found, found},
		{"good puts, |, bad arms", found, found},
		{"good puts, |, bad connects, bad replies", none, none},
		{"good puts, |, bad commits, unstamped puts", found, found},
		{"bad puts, |, host clears", none, found},
		{"bad puts, |, host arms, bad puts", found, found},
		{"|, bad puts, host arms", found, found},
		{"|, bad puts, rewind 1", none, none},
		{"|, bad puts, rewind 1, good puts", none, found},
		{"|, bad puts, rewind 1, bad puts", found, found},
		{"good puts, |, bad puts, rewind 1", none, found},
		{"|, bad puts, rewind 1, rewind 2", found, found},
		{"|, good puts, bad puts, rewind 2", none, found},
		{"|, bad puts, good puts, rewind 2", found, found},
		{"|, unstamped puts", "refused", found},
		{"|, unstamped puts, good puts", "refused", found},
		{"|, unstamped puts, bad puts", "found earlier", found},
		{"unstamped puts, |, good puts", none, found},
		{"|, bad puts, rewind 1, unstamped puts", "refused", found},
	} {
		if got := selectAfter("bad", c.steps); got != c.ofBad {
			t.Errorf("%s: the bad version has %s, want %s", c.steps, got, c.ofBad)
		}
		if got := selectAfter("", c.steps); got != c.ofAny {
			t.Errorf("%s: all changes are %s, want %s", c.steps, got, c.ofAny)
		}
	}
}

func TestUndoSelectsObjectsThatAreStillRewound(t *testing.T) {
	for steps, want := range map[string]string{
		"":                                          "found",
		", rewind 1":                                "found",
		", rewind 1, good connects, host arms":      "found",
		", rewind 1, good puts":                     "found later",
		", rewind 1, unstamped puts":                "found later",
		", rewind 1, host puts":                     "found later",
		", rewind 1, rewind 2":                      "found later",
		", rewind 1, delete":                        "",
		", rewind 1, rewind 3":                      "",
		", rewind 1, rewind 3, good puts":           "",
		", rewind 1, rewind 3, unstamped puts":      "",
		", rewind 1, rewind 3, rewind 1":            "found",
		", rewind 1, good puts, rewind 3, rewind 5": "found later",
	} {
		if got := selectAfter("undo", "good puts, bad puts, |"+steps); got != want {
			t.Errorf("%s: got %q, want %q", steps, got, want)
		}
	}
}
