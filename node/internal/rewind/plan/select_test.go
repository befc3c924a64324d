package plan_test

import (
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/node/internal/rewind/plan"
	"github.com/ringfence/ringfence/store/shard"
)

// selectAfter plays the history of one object, each step in a log file whose number is the step's,
// from 1. The step "|" is the restore point. It describes what a selection of the version finds.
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
			sel = plan.NewSelector(version, file, func(bookmark string) uint64 {
				n, _ := strconv.ParseUint(bookmark, 10, 64)
				return n
			})
		case "unstamped":
			ws = batches[what]
		case "rewind":
			ws, stamper = stamper.Stamp(class, key, "", batches["puts"])
			ws = append(ws, batches["puts"][0], shard.StampRewind(class, key, what))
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
	return fmt.Sprint(all)
}

func TestSelectionHasExactlyWhatAVersionWrote(t *testing.T) {
	const none, found, foundWithLater = "[]", "[{k false}]", "[{k true}]"
	for _, c := range []struct{ steps, ofBad, ofAny string }{
		{"bad puts, |", none, none},
		{"|, bad puts", found, found},
		{"bad puts, |, bad puts", found, found},
		{"bad puts, |, good puts", none, found},
		{"bad puts, |, bad puts, good puts", foundWithLater, found},
		{"good puts, |, good puts", none, found},
		{"good puts, |, good puts, bad puts", found, found},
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
		{"|, unstamped puts, bad puts", found, found},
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
