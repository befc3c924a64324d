package compose

import (
	"regexp"
	"slices"
	"strings"
)

// Cloudflare's limits of the headers that a Worker adds.
const (
	maxFieldName   = 100
	maxFieldValue  = 2048
	maxCustomBytes = 16 << 10
	maxListed      = 20
)

var (
	// listedFields are allowed besides those that begin with X-.
	listedFields = strings.Fields(`In-Reply-To References Thread-Index Thread-Topic List-Unsubscribe
		List-Unsubscribe-Post List-Id List-Archive List-Help List-Owner List-Post List-Subscribe
		Precedence Auto-Submitted Content-Language Keywords Comments Importance Priority Sensitivity
		Organization Require-Recipient-Valid-Since Expires Reply-By Archived-At`)

	// apiFields has the property of a draft that sets each of these fields.
	apiFields = map[string]string{"from": "from", "to": "to", "cc": "cc", "bcc": "bcc",
		"subject": "subject", "reply-to": "replyTo"}

	fieldChoices = map[string][]string{
		"Auto-Submitted":        {"auto-generated", "auto-replied", "auto-notified"},
		"Importance":            {"high", "normal", "low"},
		"List-Unsubscribe-Post": {"List-Unsubscribe=One-Click"},
		"Precedence":            {"bulk", "list", "junk"},
		"Priority":              {"normal", "non-urgent", "urgent"},
		"Sensitivity":           {"personal", "private", "company-confidential"},
	}

	fieldName       = regexp.MustCompile(`^[\w-]+$`)
	unsubscribeURIs = regexp.MustCompile(`^(\s*<(https://|mailto:)[^<>]+>\s*,?)+$`)
)

// A Custom is a header that a Worker adds.
type Custom struct{ Name, Value string }

func (c Custom) isExtension() bool { return len(c.Name) > 2 && strings.EqualFold(c.Name[:2], "X-") }

func (h *header) addCustom(all []Custom) (err error) {
	size, listed := 0, 0
	for _, c := range all {
		if c.Name, err = c.allowedName(); err != nil {
			return err
		}
		if err := c.checkValue(); err != nil {
			return err
		}
		if size += len(c.Name) + len(c.Value) + len(": \r\n"); size > maxCustomBytes {
			return refuse("E_HEADERS_TOO_LARGE", "Total custom headers payload exceeds %dKB limit.",
				maxCustomBytes>>10)
		}

		if !c.isExtension() {
			listed++
		}
		h.addText(c.Name, c.Value)
	}

	if listed > maxListed {
		return refuse("E_HEADERS_TOO_MANY", "%d allowlisted headers provided, maximum is %d.",
			listed, maxListed)
	}
	return nil
}

// allowedName returns the name in its usual spelling.
func (c Custom) allowedName() (string, error) {
	listed := indexFold(listedFields, c.Name)
	switch property := apiFields[strings.ToLower(c.Name)]; {
	case len(c.Name) > maxFieldName || !fieldName.MatchString(c.Name):
		return "", refuse("E_HEADER_NAME_INVALID",
			"Header name %.100q contains invalid characters, or is too long.", c.Name)
	case property != "":
		return "", refuse("E_HEADER_USE_API_FIELD",
			"Header '%s' must be set via the '%s' API field, not the 'headers' object.",
			c.Name, property)
	case listed >= 0:
		return listedFields[listed], nil
	case c.isExtension():
		return c.Name, nil
	}
	return "", refuse("E_HEADER_NOT_ALLOWED", "Header '%s' is not allowed.", c.Name)
}

func (c Custom) checkValue() error {
	var rule string
	switch choices := fieldChoices[c.Name]; {
	case len(c.Value) > maxFieldValue:
		return refuse("E_HEADER_VALUE_TOO_LONG", "Header '%s' value exceeds %d byte limit.",
			c.Name, maxFieldValue)
	case strings.TrimSpace(c.Value) == "" || hasControls(c.Value):
		rule = "be one line of text"
	case choices != nil && indexFold(choices, c.Value) < 0:
		rule = "be " + strings.Join(choices, " or ")
	case c.Name == "List-Unsubscribe" && !unsubscribeURIs.MatchString(c.Value):
		rule = "contain angle-bracket HTTPS or mailto URI(s)"
	default:
		return nil
	}
	return refuse("E_HEADER_VALUE_INVALID", "Header '%s' must %s.", c.Name, rule)
}

func indexFold(list []string, text string) int {
	return slices.IndexFunc(list, func(s string) bool { return strings.EqualFold(s, text) })
}
