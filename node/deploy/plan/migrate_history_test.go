package plan

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

func TestHistoryKeepsItsNewestEntries(t *testing.T) {
	for _, prefix := range []string{"v", strings.Repeat("v", 200)} {
		var h history
		var tag string
		for i := range 500 {
			tag = fmt.Sprint(prefix, i)
			h.add([]Migration{{Tag: tag, Deleted: []string{"Room"}}})
		}
		n := Names{Tags: map[string]string{"chat": tag}}
		n.storeHistory("chat", h)

		size := len(n.Tags["chat"+suffixHistory])
		if size > maxHistoryBytes || !slices.Contains(n.history("chat").Tags, tag) {
			t.Errorf("it keeps %d bytes: %v", size, n.history("chat"))
		}

		n.Tags["chat"] = "other"
		if h := n.history("chat"); h.Tags != nil {
			t.Errorf("it trusts the history of another tag: %v", h)
		}
	}
}
