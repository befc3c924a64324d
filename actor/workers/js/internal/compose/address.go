package compose

import (
	"net/mail"
	"strings"
	"unicode"

	"golang.org/x/net/idna"
)

// Limits in bytes, which keep each line below the 998 of RFC 5322.
const (
	maxAddress = 254
	maxName    = 450
)

// An Address is as the Worker has given it. Email may have the form "Name <mailbox>".
type Address struct{ Name, Email string }

// parse returns exactly one mailbox. Otherwise a visitor's input could add recipients.
func (a Address) parse() (*mail.Address, error) {
	parsed, err := mail.ParseAddress(a.Email)
	name, rest, hasName := strings.Cut(a.Email, "<")
	if err != nil && hasName && !strings.Contains(name, "@") { // such as Acme, Inc. without quotes
		if parsed, err = mail.ParseAddress("<" + rest); err == nil {
			parsed.Name = strings.TrimSpace(name)
		}
	}
	if err == nil {
		parsed.Address = withASCIIDomain(parsed.Address)
	}
	if err != nil || len(parsed.Address) > maxAddress || hasControls(parsed.Address) ||
		strings.ContainsAny(parsed.Address, "<>") {
		return nil, invalid("invalid email address %.300q", a.Email)
	}

	if a.Name != "" {
		parsed.Name = a.Name
	}
	if len(parsed.Name) > maxName {
		return nil, invalid("the name of %s has more than %d bytes", parsed.Address, maxName)
	}
	parsed.Name = oneLine(parsed.Name)
	return parsed, nil
}

// withASCIIDomain writes an international domain as DNS has it, so that no server on the way needs
// SMTPUTF8. It leaves an invalid domain for the relay to refuse.
func withASCIIDomain(mailbox string) string {
	start := strings.LastIndexByte(mailbox, '@') + 1
	if isASCII(mailbox[start:]) || len(mailbox) > maxAddress {
		return mailbox
	}

	domain, err := idna.Lookup.ToASCII(mailbox[start:])
	if err != nil {
		return mailbox
	}
	return mailbox[:start] + domain
}

// mailbox returns the address as an envelope has it.
func (a Address) mailbox() (string, error) {
	parsed, err := a.parse()
	if err != nil {
		return "", err
	}
	return formatMailbox(parsed), nil
}

func formatMailbox(a *mail.Address) string {
	return strings.Trim((&mail.Address{Address: a.Address}).String(), "<>")
}

// withQuotes returns an address of an incoming envelope as an outgoing one needs it. The LMTP
// server removes the quotes from a local part such as "ann lee", and handlers see it without them.
func withQuotes(mailbox string) string {
	if _, err := (Address{Email: mailbox}).parse(); err == nil || !strings.Contains(mailbox, "@") {
		return mailbox
	}
	return formatMailbox(&mail.Address{Address: mailbox})
}

func domainOf(mailbox string) string { return mailbox[strings.LastIndexByte(mailbox, '@')+1:] }

// addAddresses adds no field for an empty list.
func (h *header) addAddresses(name string, list ...Address) error {
	var texts []string
	for _, a := range list {
		switch parsed, err := a.parse(); {
		case err != nil:
			return err
		case parsed.Name == "":
			texts = append(texts, formatMailbox(parsed))
		case strings.Contains(parsed.Name, `\`): // net/mail would leave it bare in an encoded word
			texts = append(texts, encodeWords(parsed.Name)+" <"+formatMailbox(parsed)+">")
		default:
			texts = append(texts, parsed.String())
		}
	}

	if len(texts) > 0 {
		h.add(name, strings.Join(texts, ", "))
	}
	return nil
}

func isControl(r rune) bool { return r != '\t' && unicode.IsControl(r) }

func hasControls(text string) bool { return strings.ContainsFunc(text, isControl) }

// oneLine replaces line breaks and other control characters by spaces.
func oneLine(text string) string { return strings.Join(strings.FieldsFunc(text, isControl), " ") }
