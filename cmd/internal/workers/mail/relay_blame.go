package mail

import "regexp"

// These patterns match a reply's codes, or its text. Exim sends no enhanced codes, and no code
// stands for spam or greylisting, so only the text tells those from a refusal of all mail.
var (
	// RFC 3463 has codes for bad addresses, for a mailbox's state, and for too many recipients.
	// X.1.0, X.1.7 and X.1.8 are missing, because Postfix refuses a sender with them.
	recipientCodes = regexp.MustCompile(`^501$| [45]\.(1\.([1-46]|10)|2\.[0-4]|5\.3|6\.7)$`)
	recipientWords = regexp.MustCompile(`(?i)unroute?able address|no such (user|mailbox)|` +
		`unknown (user|recipient)|(user|recipient) unknown|mailbox (is )?full|over quota|` +
		`fully-qualified address|restricted characters|too many recipients`)
	contentCodes = regexp.MustCompile(` 5\.(2\.3|3\.4|6\.\d+)$`)
	contentWords = regexp.MustCompile(
		`(?i)\b(spam|spamassassin|unsolicited|virus|malware|content rejected)\b`)
	greylistWords = regexp.MustCompile(`(?i)gr[ae]y-?list`)

	// Relays postpone their checks of the client and the sender until they know a recipient. Exim
	// then says "Unrouteable address" of the sender too.
	clientWords   = regexp.MustCompile(`(?i)\b(sender|client|helo)\b`)
	quotedAddress = regexp.MustCompile(`\S*@\S*`)
)

// isOfMessage reports whether the relay has refused this message's recipient or content, and would
// take other messages. The runtime does not count such a failure against the Worker, so an unknown
// reply must not pass: doctor would be content while no mail leaves.
func (f *failure) isOfMessage() bool {
	reply := f.reply()
	if reply == nil || f.isEarly() {
		return false
	}

	codes := reply.codes()
	text := quotedAddress.ReplaceAllString(reply.text(), "")
	switch {
	case f.isTooLarge():
		return true
	case f.stage == stageSender:
		return false
	case reply.isTemporary() && greylistWords.MatchString(text):
		return true
	case f.stage == stageRecipient:
		return recipientCodes.MatchString(codes) ||
			recipientWords.MatchString(text) && !clientWords.MatchString(text)
	case reply.code == 552 && !reply.isPolicy(): // a full mailbox
		return true
	default:
		return contentCodes.MatchString(codes) ||
			!reply.isTemporary() && contentWords.MatchString(text) && !clientWords.MatchString(text)
	}
}
