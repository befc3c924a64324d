package bounce

import (
	"cmp"
	"io"
	"regexp"
	"slices"
	"strings"
)

// Failed is a recipient that a message has not reached. Each field may be empty.
type Failed struct {
	Recipient string
	Status    string // such as 5.2.2
}

// These read the fields of RFC 3464. Package mail would give up at a server's malformed diagnosis,
// and lose the recipients after it.
var (
	emptyLine      = regexp.MustCompile(`\n[ \t\r]*\n`)
	actionField    = regexp.MustCompile(`(?im)^action:\s*(\w+)`)
	statusField    = regexp.MustCompile(`(?im)^status:\s*(.*)`)
	recipientField = regexp.MustCompile(`(?im)^final-recipient:(?:[^;:\n]*;)?(.*(?:\n[ \t].*)*)`)
)

// readStatus reads the groups of fields that describe one recipient each.
func (r *Report) readStatus(body io.Reader) {
	text, _ := io.ReadAll(body)
	for _, group := range emptyLine.Split(string(text), -1) {
		action := strings.ToLower(find(actionField, group))
		if action != "" {
			r.actions = append(r.actions, action)
		}
		if action == "failed" {
			r.addFailed(find(recipientField, group), find(statusCode, find(statusField, group)))
		}
	}
}

func (r *Report) addFailed(recipient, status string) {
	recipient = cut(strings.Trim(cleanLine(recipient), "<> "), maxAddress)
	isSame := func(f Failed) bool { return f.Recipient == recipient }
	if len(r.Failed) < maxFailed && !slices.ContainsFunc(r.Failed, isSame) {
		r.Failed = append(r.Failed, Failed{Recipient: recipient, Status: status})
	}
}

// listedAddress matches an entry of X-Failed-Recipients, whose local part may have a quoted comma.
var listedAddress = regexp.MustCompile(`("[^"]*"|[^,\s])+`)

// completeFailed falls back on the lists of X-Failed-Recipients, and on the codes in the text.
func (r *Report) completeFailed(lists []string) {
	if len(r.Failed) == 0 {
		for _, address := range listedAddress.FindAllString(strings.Join(lists, ","), maxFailed) {
			r.addFailed(address, "")
		}
	}
	if r.Failed == nil {
		r.addFailed("", "")
	}

	reasons := r.splitText()
	for i, f := range r.Failed {
		reason := cmp.Or(reasons[f.Recipient], strings.Join(r.explanation, "\n"))
		r.Failed[i].Status = cmp.Or(f.Status, find(statusCode, reason), find(replyCode, reason))
	}
}

// splitText returns what the text says about each recipient, if it gives each a heading, as Exim
// does.
func (r *Report) splitText() map[string]string {
	reasons := map[string]string{}
	for _, f := range r.Failed {
		reasons[f.Recipient] = ""
	}

	var current string
	for line := range strings.Lines(r.text) {
		heading := strings.Trim(line, "<>: \t\r\n")
		if _, isKnown := reasons[heading]; isKnown && heading != "" {
			current = heading
		}
		if current != "" && len(reasons[current]) < maxExplanation {
			reasons[current] += line
		}
	}
	return reasons
}
