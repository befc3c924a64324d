package compose

import (
	"bytes"
	"crypto/sha256"
	"regexp"
	"slices"
	"strings"

	"github.com/ringfence/ringfence/actor/tracing"
)

// A Chain lists the recipients of the messages that have led to an automatic message, such as a
// bounce. It is empty for a person's message, so a conversation with a person never ends.
//
// What a Worker sends for an automatic message must not go to recipients that are in the chain.
// Otherwise a notice of each bounce would cause the next bounce. The number of bounces cannot tell
// a loop from a newsletter, so the chain travels in the Message-ID, which answers return.
//
// A chain is chainStart, followed by a hash for each message. Mail servers return it days later,
// perhaps to another release, so this form never changes.
//
// Workers may also answer each other's ordinary messages, which have no Auto-Submitted because it
// would forbid a reply. So each ID contains hopStart and a letter that counts the Workers' messages
// before it, which is the chain of such a message. Only its own ID counts, not its thread.
//
// A chain stands in the middle of an ID, in capital letters, because programs check the form of an
// ID and take its ends as short references.
type Chain string

const (
	chainAt    = 8 // random characters precede it in an ID
	chainStart = "LOOP"
	chainEnd   = "X" // before the random rest of the ID
	hashDigits = 5
	maxChain   = len(chainStart) + 3*hashDigits // enough to try other addresses, and tell somebody

	hopStart = "HOP"
	firstHop = Chain(hopStart + "A")
	lastHop  = Chain(hopStart + "H")

	unprompted Chain = tracing.UnpromptedEmail // continues as chainStart, and stands in no ID
)

var (
	markedID  = regexp.MustCompile(`<\w{8}(` + chainStart + `(?:[A-P]{5}){1,3})` + chainEnd)
	workersID = regexp.MustCompile(`^<\w{8}(` + hopStart + `[A-H])` + chainEnd)
	anyOwnID  = regexp.MustCompile(`<\w{8}(` + hopStart + `|` + chainStart + `)`)
)

// MarkUnique turns random letters and digits into a Composer's Unique.
func MarkUnique(random string) string { return firstHop.mark(random) }

// isAutomatic reports whether the chain began with an automatic message.
func (c Chain) isAutomatic() bool {
	return c == unprompted || strings.HasPrefix(string(c), chainStart)
}

// extend returns the chain of a message for some recipients.
func (c Chain) extend(to []string) (Chain, error) {
	if !c.isAutomatic() {
		return c.nextHop(to)
	}
	if c == unprompted {
		c = chainStart
	}

	set := strings.Split(strings.ToLower(strings.Join(to, "\n")), "\n")
	slices.Sort(set)
	sum := sha256.Sum256([]byte(strings.Join(set, "\n")))
	var hash string
	for _, b := range sum[:hashDigits] {
		hash += string(rune('A' + b%16))
	}

	isKnown := false
	for i := len(chainStart); i < len(c); i += hashDigits {
		isKnown = isKnown || strings.HasPrefix(string(c[i:]), hash)
	}
	if isKnown || len(c) >= maxChain {
		return "", refuse(CodeLoop, "cannot send to %.300s: %s, because the "+
			"messages before it have bounced or were answered automatically; send nothing for a "+
			"message with an empty from, or with Auto-Submitted", strings.Join(to, ", "), textLoop)
	}
	return c + Chain(hash), nil
}

func (c Chain) nextHop(to []string) (Chain, error) {
	if c >= lastHop {
		return "", refuse(CodeLoop, "cannot send to %.300s: %s, because Workers "+
			"have sent the eight messages before it; do not answer the addresses of Workers",
			strings.Join(to, ", "), textLoop)
	}
	return hopStart + Chain(rune(c[len(c)-1]+1)), nil
}

// mark replaces the middle of a random text by c.
func (c Chain) mark(unique string) string {
	start := unique[:min(chainAt, len(unique))] + string(c) + chainEnd
	return start + unique[min(len(start), len(unique)):]
}

// markAutomatic asks responders not to answer (RFC 3834). It repeats the ID in X-Loop, so that a
// bounce returns the chain even through a relay that replaces the Message-ID.
func (h *header) markAutomatic(id string) {
	switch {
	case h.has("auto-submitted"):
	case h.has("in-reply-to"):
		h.add("Auto-Submitted", "auto-replied")
	default:
		h.add("Auto-Submitted", "auto-generated")
	}
	h.add("X-Loop", id)
}

// readChain returns the chain of an incoming message. start is the start of its text.
//
// It looks at the lines of the body too, and ignores MIME, because Exim and qmail may return a
// header as plain text. Of the references, only the message's parent counts: a ticket system may
// name one of our messages in each of its own.
func readChain(from string, h header, start []byte) Chain {
	if from != "" && !h.isAutomatic() {
		if match := workersID.FindStringSubmatch(h.value("message-id")); match != nil {
			return Chain(match[1])
		}
		return ""
	}

	references := h.value("references")
	ids := []string{h.value("in-reply-to"), references[max(0, strings.LastIndex(references, "<")):]}
	isAnswer := from == "" || h.isAutoReply() || h.has("in-reply-to") || references != ""
	for line := range bytes.Lines(start) {
		if name := parseName(line); name == "message-id" || name == "x-loop" {
			ids = append(ids, string(line))
			isAnswer = isAnswer || anyOwnID.Match(line)
		}
	}
	if !isAnswer {
		return unprompted
	}

	longest := chainStart
	for _, id := range ids {
		if match := markedID.FindStringSubmatch(id); match != nil && len(match[1]) > len(longest) {
			longest = match[1]
		}
	}
	return Chain(longest)
}

// keyword returns a field's value in lower case, without parameters and comments.
func (h header) keyword(name string) string {
	value := strings.ToLower(h.value(name))
	return value[:strings.IndexAny(value+";", "; \t(")]
}

// isAutomatic reports whether a program has written the message. People write to mailing lists.
func (h header) isAutomatic() bool {
	submitted, precedence := h.keyword("auto-submitted"), h.keyword("precedence")
	return submitted != "" && submitted != "no" || h.isAutoReply() ||
		(precedence == "bulk" || precedence == "junk") && !h.has("list-id")
}

func (h header) isAutoReply() bool {
	return h.keyword("auto-submitted") == "auto-replied" ||
		h.keyword("precedence") == "auto_reply" || h.has("x-autoreply") || h.has("x-autorespond")
}

// isEchoOf reports whether m is an automatic reply of a mailbox to another automatic message. Such
// a mailbox would answer the forward of m too.
//
// A forward keeps its Message-ID, on which signatures depend, so it cannot carry a chain. Instead,
// the parent of m is taken for an earlier reply unless its ID is from another host.
func (m *Received) isEchoOf(mailbox string) bool {
	h := m.header
	author, _ := Address{Email: h.value("from")}.mailbox() // an invalid one does not match
	if m.from == "" || !h.isAutoReply() || indexFold([]string{m.from, author}, mailbox) < 0 {
		return false
	}

	parent := h.value("in-reply-to")
	return m.chain != chainStart || parent == "" ||
		domainOf(parent) == domainOf(h.value("message-id"))
}
