package transfer

import (
	"mime"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/ringfence/ringfence/actor/workers/email/idn"
)

var (
	addressFields = strings.Fields(`from sender reply-to to cc bcc return-path
		disposition-notification-to mail-followup-to`)
	textWord = regexp.MustCompile(`\S+`)
	// addressWord matches a word of a name or comment, or an address. If it demanded the closing
	// quote, each escaped one would begin another search to the end of the field.
	addressWord = regexp.MustCompile(`("([^"\\]|\\.)*"?|[^\s"(),:;<>])+`)
	encodedWord = regexp.MustCompile(`^=\?[^?\s]+\?[bBqQ]\?[^?\s]*\?=$`)
	quotedText  = regexp.MustCompile(`"([^"\\]|\\.)*"`)
	quoting     = regexp.MustCompile(`\\(.)|"`)
	quoter      = strings.NewReplacer(`\`, `\\`, `"`, `\"`)
	// wideForClause matches a recipient in Received whose local part is not ASCII.
	wideForClause = regexp.MustCompile(`(?i)\s+for\s+[^\s@;()]*[^\x00-\x7f][^\s@;()]*@[^\s;()]+`)
)

// encodeValue writes a field's value in ASCII, as far as it has such a form (RFC 6857).
func encodeValue(name, value string) string {
	switch {
	case name == "content-type" || name == "content-disposition":
		kind, params, err := mime.ParseMediaType(value)
		if text := mime.FormatMediaType(kind, params); err == nil && text != "" {
			return text // RFC 2231
		}
		return value
	case name == "received":
		return encodeWords(wideForClause.ReplaceAllString(value, ""), addressWord)
	case slices.Contains(addressFields, strings.TrimPrefix(name, "resent-")):
		return encodeWords(downgradeAddresses(value), addressWord)
	}
	return encodeWords(value, textWord)
}

// downgradeAddresses turns each mailbox or group with a non-ASCII local part into an empty group,
// whose name shows the address.
func downgradeAddresses(list string) string {
	var items []string
	for list != "" {
		name, address, bare := firstAddress(list)
		item := name + address
		list = strings.TrimPrefix(list[len(item):], ",")

		if slices.ContainsFunc(addressWord.FindAllString(bare, -1), hasWideLocalPart) {
			shown := quoter.Replace(strings.Trim(address, ":; \t"))
			item = strings.TrimRight(name, " \t") + ` "` + shown + `" :;`
		}
		items = append(items, item)
	}
	return strings.TrimSpace(strings.Join(items, ","))
}

// firstAddress splits a list's first mailbox or group after its display name. bare is the address
// without comments.
func firstAddress(list string) (name, address, bare string) {
	var text []byte
	var start, end, comments int
	var hasName, isQuoted, isEscaped, isInGroup bool
	for ; end < len(list); end++ {
		c := list[end]
		switch {
		case isEscaped:
			isEscaped = false
		case c == '\\':
			isEscaped = true
		case c == '"' && comments == 0:
			isQuoted = !isQuoted
		case isQuoted:
		case c == '(':
			comments++
		case c == ')' && comments > 0:
			comments--
		case comments > 0:
		case c == ',' && !isInGroup:
			return list[:start], list[start:end], string(text)
		case c == ';':
			isInGroup = false
		case (c == '<' || c == ':') && !hasName:
			hasName = true
			isInGroup = c == ':'
			start = end
			text = text[:0]
		}
		if comments == 0 {
			text = append(text, c)
		}
	}
	return list[:start], list[start:], string(text)
}

func isAddress(word string) bool {
	return strings.Contains(quotedText.ReplaceAllString(word, ""), "@")
}

func hasWideLocalPart(word string) bool {
	return isAddress(word) && !isASCII([]byte(word[:strings.LastIndexByte(word, '@')]))
}

// encodeWords turns the words that are not ASCII into the encoded words of RFC 2047, and the
// domains of addresses into their ASCII form. Readers drop the blanks between two encoded words,
// so a new one includes the blanks on either side.
func encodeWords(value string, words *regexp.Regexp) string {
	charset := "utf-8"
	if !utf8.ValidString(value) {
		charset = "unknown-8bit" // RFC 1428
	}

	var b strings.Builder
	followsEncoded := false
	for gap, word, rest := cutWord(value, words); word != ""; {
		value = rest
		var nextGap, next string
		nextGap, next, rest = cutWord(value, words)

		switch {
		case isASCII([]byte(word)):
			followsEncoded = encodedWord.MatchString(word)
		case words == addressWord && isAddress(word) && !hasWideLocalPart(word):
			domain := strings.LastIndexByte(word, '@') + 1
			word = word[:domain] + idn.ToASCII(word[domain:])
			followsEncoded = false
		default:
			if words == addressWord {
				word = quoting.ReplaceAllString(word, "$1")
			}
			if followsEncoded && strings.TrimSpace(gap) == "" {
				word = gap + word
			}
			if isASCII([]byte(next)) && encodedWord.MatchString(next) &&
				strings.TrimSpace(nextGap) == "" {
				word += nextGap
			}
			word = mime.BEncoding.Encode(charset, word)
			followsEncoded = true
		}
		b.WriteString(gap + word)
		gap, word = nextGap, next
	}
	return b.String() + value
}

// cutWord splits a text around its first word, which is empty if it has none.
func cutWord(text string, words *regexp.Regexp) (gap, word, rest string) {
	span := words.FindStringIndex(text)
	if span == nil {
		return text, "", ""
	}
	return text[:span[0]], text[span[0]:span[1]], text[span[1]:]
}
