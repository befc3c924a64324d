package bounce

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base32"
	"errors"
	"fmt"
	"net/mail"
	"regexp"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/ringfence/ringfence/actor/workers/email/idn"
)

// A signed address is LOCAL+b=TAG@DOMAIN, in the manner of the Sender Rewriting Scheme. TAG has
// the signature, the day, a hash of the Worker's name and, for a forward, the first sender:
//
//	bounces+b=y3jepu6humg2e4nd6r=ann=example.org@example.com
//
// A sender with unusual characters follows a hyphen instead, in Base32. Mail servers may change
// the case of an address, so the signature ignores it. Addresses are under way for days, and
// across upgrades, so the format never changes.
const (
	marker          = "+b="
	signatureLength = 10 // 50 bits; each guess costs an LMTP command
	dayLength       = 3
	workerLength    = 5

	maxAddress = 254 // RFC 5321
	// spareLocal replaces a LOCAL that cannot begin a signed address.
	spareLocal = "bounces"
	// validDays covers five days of retries for the message, and as many for its bounce.
	validDays = 14
)

var (
	signedAddress = regexp.MustCompile(`(?i)^([^+@]+)\+b=([a-z2-7]{10})` +
		`(([a-z0-9]{3})([a-z2-7]{5})([=-][^@]+)?@[^@]+)$`)
	plainSender = regexp.MustCompile(`^[\w+=-]+(\.[\w+=-]+)*@[\w-]+(\.[\w-]+)*$`)
	plainLocal  = regexp.MustCompile(`^[^\s"(),.:;<>@[\\\]]+(\.[^\s"(),.:;<>@[\\\]]+)*$`)
	encoding    = base32.NewEncoding("abcdefghijklmnopqrstuvwxyz234567").
			WithPadding(base32.NoPadding)
)

// The errors of Key.Verify.
var (
	ErrForged  = errors.New("the bounce address has no valid signature")
	ErrExpired = errors.New("the bounce address has expired")
)

// A Key is a cluster's secret. An empty one verifies nothing.
type Key []byte

// An Origin is what a signed address says about its message.
type Origin struct {
	ReturnTo string // the first sender of a forward, or ""
	worker   string // a hash
}

// Base returns the address from which to derive the envelope sender of a forward, given the one
// that has received the message. Mail for that one is known to reach the cluster, and mail servers
// route it alike with any +detail.
func Base(receiver, returnTo string) string {
	at := strings.LastIndexByte(receiver, '@')
	local, _, _ := strings.Cut(strings.Trim(receiver[:max(at, 0)], `"`), "+")
	domain := "@" + idn.ToASCII(receiver[at+1:]) // a relay might convert it, and break the signature

	size := len(local+marker+encodeSender(returnTo)+domain) + signatureLength + dayLength +
		workerLength
	if !plainLocal.MatchString(local) || size > maxAddress {
		local = spareLocal
	}
	return local + domain
}

// Sign returns the envelope sender for a Worker's message. base is the address of --email-bounces,
// or a result of Base. returnTo is left out if no address can hold it.
func (k Key) Sign(base, worker, returnTo string, now time.Time) string {
	local, domain, _ := strings.Cut(base, "@")
	day := fmt.Sprintf("%0*s", dayLength, strconv.FormatInt(dayOf(now), 36))
	sign := func(sender string) string {
		rest := day + k.workerHash(worker) + sender + "@" + domain
		return local + marker + k.signature(local, rest) + rest
	}

	if address := sign(encodeSender(returnTo)); len(address) <= maxAddress {
		return address
	}
	return sign("")
}

// LooksSigned reports whether an address has the form that Sign gives it.
func LooksSigned(address string) bool { return signedAddress.MatchString(address) }

// NamesSender reports whether an address has the form that Sign gives it for a forward.
func NamesSender(address string) bool {
	parts := signedAddress.FindStringSubmatch(address)
	return parts != nil && parts[6] != ""
}

// Verify reads an address that Sign has made. Without the signature and the expiry, anybody could
// have the cluster send mail to any address.
func (k Key) Verify(address string, now time.Time) (Origin, error) {
	parts := signedAddress.FindStringSubmatch(address)
	if parts == nil || len(k) == 0 {
		return Origin{}, ErrForged
	}
	local, signature, rest := parts[1], strings.ToLower(parts[2]), parts[3]
	if !hmac.Equal([]byte(signature), []byte(k.signature(local, rest))) {
		return Origin{}, ErrForged
	}

	// A day in the future is valid, because only a node with a wrong clock can have signed it.
	if day, _ := strconv.ParseInt(parts[4], 36, 64); dayOf(now)-day > validDays {
		return Origin{}, ErrExpired
	}
	return Origin{ReturnTo: decodeSender(parts[6]), worker: strings.ToLower(parts[5])}, nil
}

// IsFrom reports whether a Worker has sent the message.
func (k Key) IsFrom(o Origin, worker string) bool { return o.worker == k.workerHash(worker) }

// IsUnder reports whether an address is base, with or without a +detail.
func IsUnder(address, base string) bool {
	at := strings.LastIndexByte(address, '@')
	if at < 0 {
		return false
	}
	local, _, _ := strings.Cut(address[:at], "+")
	return strings.EqualFold(local+address[at:], base)
}

func dayOf(t time.Time) int64 { return t.Unix() / (24 * 60 * 60) }

func (k Key) signature(local, rest string) string {
	return k.hash("address " + strings.ToLower(local+marker+rest))[:signatureLength]
}

// workerHash needs the key, or a deployer could choose a name that gets another Worker's bounces.
func (k Key) workerHash(worker string) string { return k.hash("worker " + worker)[:workerLength] }

func (k Key) hash(text string) string {
	mac := hmac.New(sha256.New, k)
	mac.Write([]byte(text))
	return encoding.EncodeToString(mac.Sum(nil))
}

func encodeSender(sender string) string {
	switch {
	case !strings.Contains(sender, "@") || strings.ContainsFunc(sender, unicode.IsControl):
		return ""
	case plainSender.MatchString(sender):
		return "=" + strings.Replace(sender, "@", "=", 1)
	}
	return "-" + encoding.EncodeToString([]byte(sender))
}

// decodeSender returns the sender as an envelope needs it.
func decodeSender(text string) string {
	if plain, isPlain := strings.CutPrefix(text, "="); isPlain {
		at := strings.LastIndexByte(plain, '=')
		return plain[:max(at, 0)] + "@" + plain[at+1:]
	}

	b, _ := encoding.DecodeString(strings.ToLower(strings.TrimPrefix(text, "-"))) // it is signed
	sender := string(b)
	if _, err := mail.ParseAddress("<" + sender + ">"); err == nil || sender == "" {
		return sender
	}
	return strings.Trim((&mail.Address{Address: sender}).String(), "<>") // with quotes
}
