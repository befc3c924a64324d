package mail

import (
	"bufio"
	"cmp"
	"errors"
	"regexp"
	"strconv"
	"strings"
)

const maxReplyLines = 200 // the reader's buffer bounds each line

var (
	replyLine = regexp.MustCompile(
		`^([2-5]\d\d)(?:([ -])([245]\.\d{1,3}\.\d{1,3}(?: |$))?(.*))?$`)
	errMalformed = errors.New("it gives no valid answer") // quoting it might reveal the password
)

// A relayReply is a relay's answer to a command, and the error if the command expected another.
type relayReply struct {
	code     int
	enhanced string // such as 5.1.1, or empty
	lines    []string
	isOwn    bool // the client has refused, with the codes that a relay would use
}

// readReply reads up to the last line of a reply. Between its first and last lines, it skips those
// without the reply's code, which handwritten banners have.
func readReply(r *bufio.Reader) (*relayReply, error) {
	var reply relayReply
	var code string
	for range maxReplyLines {
		line, err := r.ReadSlice('\n')
		if err != nil {
			return nil, err
		}
		parts := replyLine.FindStringSubmatch(strings.TrimRight(string(line), "\r\n"))
		if code != "" && (parts == nil || parts[1] != code) {
			continue
		} else if parts == nil {
			return nil, errMalformed
		}

		code = parts[1]
		reply.enhanced = cmp.Or(strings.TrimSpace(parts[3]), reply.enhanced)
		reply.lines = append(reply.lines, parts[4])
		if parts[2] != "-" {
			reply.code, _ = strconv.Atoi(code) // three digits
			return &reply, nil
		}
	}
	return nil, errMalformed
}

// Error leaves out the text, which may have addresses or the password.
func (r *relayReply) Error() string { return "it answers " + r.codes() }

func (r *relayReply) codes() string {
	return strings.TrimSpace(strconv.Itoa(r.code) + " " + r.enhanced)
}

func (r *relayReply) text() string      { return strings.Join(r.lines, "\n") }
func (r *relayReply) isTemporary() bool { return r.code/100 == 4 }

// isPolicy reports whether a reply is one like "relay access denied" (RFC 3463, section 3.8).
func (r *relayReply) isPolicy() bool { return strings.Contains(r.enhanced, ".7.") }

// extensions returns the arguments of each extension in a reply to EHLO, all in upper case. Old
// relays write AUTH=LOGIN, instead of AUTH LOGIN or beside it.
func (r *relayReply) extensions() map[string][]string {
	offers := map[string][]string{}
	for _, line := range r.lines[1:] {
		line = strings.ToUpper(strings.Replace(line, "=", " ", 1))
		if words := strings.Fields(line); len(words) > 0 {
			offers[words[0]] = append(offers[words[0]], words[1:]...)
		}
	}
	return offers
}
