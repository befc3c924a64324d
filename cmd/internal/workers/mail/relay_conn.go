package mail

import (
	"bufio"
	"crypto/tls"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net"
	"net/textproto"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/ringfence/ringfence/actor/workers/email"
	"github.com/ringfence/ringfence/cmd/internal/workers/mail/transfer"
)

// A reply's first digit says how a command went (RFC 5321, section 4.2.1).
const (
	replyDone = 2
	replyMore = 3
)

const replyClosing = 421

const maxCommand = 510 // bytes, without the line's end

// A relayConn speaks SMTP as a client. go-smtp's client cannot send our name before STARTTLS, and
// misses extensions in lower case.
type relayConn struct {
	conn   net.Conn
	in     *bufio.Reader
	offers map[string][]string // the relay's extensions

	awaitsCommand bool // the relay has answered, and is neither closing nor waiting for more
}

func noAnswer(limit time.Duration) error { return fmt.Errorf("no answer within %v", limit) }

// within gives the relay a time limit for one step.
func (c *relayConn) within(limit time.Duration, step func() error) error {
	c.awaitsCommand = false
	_ = c.conn.SetDeadline(time.Now().Add(limit)) // the step fails too
	err := step()
	if errors.Is(err, os.ErrDeadlineExceeded) {
		return noAnswer(limit)
	}
	return err
}

// Write gives each block its own time, so a large message may take long on a slow link.
func (c *relayConn) Write(p []byte) (n int, err error) {
	err = c.within(stepTime, func() error {
		n, err = c.conn.Write(p)
		return err
	})
	return n, err
}

// use also drops what is buffered, which after STARTTLS could come from anybody.
func (c *relayConn) use(conn net.Conn) {
	c.conn = conn
	c.in = bufio.NewReader(conn)
}

// expect reads a reply, and also returns it as the error if it is of another class.
func (c *relayConn) expect(class int, limit time.Duration) (reply *relayReply, err error) {
	err = c.within(limit, func() error {
		reply, err = readReply(c.in)
		return err
	})
	if err != nil {
		return nil, err
	}

	c.awaitsCommand = reply.code != replyClosing && reply.code/100 != replyMore
	if reply.code/100 != class {
		return reply, reply
	}
	return reply, nil
}

func (c *relayConn) command(class int, line string) (*relayReply, error) {
	if strings.ContainsAny(line, "\r\n") {
		return nil, errors.New("an address has a line break")
	}
	if _, err := io.WriteString(c, line+"\r\n"); err != nil {
		return nil, err
	}
	return c.expect(class, stepTime)
}

func (c *relayConn) has(extension string) bool {
	_, ok := c.offers[extension]
	return ok
}

// open greets the relay, encrypts the connection, and logs in.
func (c *relayConn) open(conn net.Conn, to Endpoint, config *tls.Config) *failure {
	if to.Security == ImplicitTLS {
		conn = tls.Client(conn, config)
	}
	c.use(conn)
	if _, err := c.expect(replyDone, stepTime); err != nil {
		return &failure{stageConnection, err}
	}
	if err := c.hello(); err != nil {
		return &failure{stageConnection, err}
	}

	if to.Security == StartTLS {
		if err := c.startTLS(config); err != nil {
			return &failure{stageTLS, err}
		}
		if err := c.hello(); err != nil {
			return &failure{stageConnection, err}
		}
	}

	if to.User != "" {
		if err := c.logIn(to.User, to.Password); err != nil {
			return &failure{stageLogin, err}
		}
	}
	return nil
}

// hello falls back to HELO. If that fails too, the refusal of EHLO is the one that says why.
func (c *relayConn) hello() error {
	name := helloName(c.conn.LocalAddr())
	c.offers = nil

	reply, err := c.command(replyDone, "EHLO "+name)
	if err == nil {
		c.offers = reply.extensions()
	} else if reply != nil && !reply.isTemporary() {
		if _, err := c.command(replyDone, "HELO "+name); err == nil {
			return nil
		}
	}
	return err
}

// helloName returns an address literal. Strict relays refuse a name that is not in DNS.
func helloName(local net.Addr) string {
	switch a, ok := local.(*net.TCPAddr); {
	case !ok:
		return "localhost"
	case a.IP.To4() == nil:
		return "[IPv6:" + a.IP.String() + "]"
	default:
		return "[" + a.IP.String() + "]"
	}
}

func (c *relayConn) startTLS(config *tls.Config) error {
	if !c.has("STARTTLS") {
		return errors.New("it does not offer STARTTLS")
	}
	if _, err := c.command(replyDone, "STARTTLS"); err != nil {
		return err
	}

	conn := tls.Client(c.conn, config)
	c.use(conn)
	return c.within(stepTime, conn.Handshake)
}

// logIn answers the relay's questions by their position, because their wording varies. LOGIN gets
// no argument, which some relays refuse and others ignore.
func (c *relayConn) logIn(user, password string) error {
	encode := func(s string) string { return base64.StdEncoding.EncodeToString([]byte(s)) }
	var lines []string
	switch mechanisms := c.offers["AUTH"]; {
	case slices.Contains(mechanisms, "PLAIN"):
		both := encode("\x00" + user + "\x00" + password)
		lines = []string{"AUTH PLAIN " + both, both}
		if len(lines[0]) > maxCommand {
			lines[0] = "AUTH PLAIN"
		}
	case slices.Contains(mechanisms, "LOGIN"):
		lines = []string{"AUTH LOGIN", encode(user), encode(password)}
	default:
		return errors.New("it offers neither AUTH PLAIN nor AUTH LOGIN on this connection")
	}

	for _, line := range lines {
		if reply, err := c.command(replyDone, line); reply == nil || reply.code/100 != replyMore {
			return err
		}
	}
	return errors.New("it asks for more than a user and a password")
}

// mailCommand declares what a message needs. It refuses one that the relay cannot take, with the
// codes of RFC 6531 and RFC 3463.
func mailCommand(m email.Message, offers transfer.Offers, hasSize bool) (string, *failure) {
	isWide := func(r rune) bool { return r > unicode.MaxASCII }
	hasWideAddress := strings.ContainsFunc(m.From+strings.Join(m.To, ""), isWide)
	if hasWideAddress && !offers.SMTPUTF8 {
		return "", &failure{stageRecipient,
			&relayReply{code: 553, enhanced: "5.6.7", isOwn: true,
				lines: []string{"an address is not ASCII, and the relay lacks SMTPUTF8"}}}
	}
	needs, err := transfer.Check(m.Raw, offers)
	if err != nil {
		return "", &failure{stageText,
			&relayReply{code: 554, enhanced: "5.6.3", isOwn: true, lines: []string{err.Error()}}}
	}

	line := "MAIL FROM:<" + m.From + ">"
	if offers.EightBitMIME {
		line += " BODY=8BITMIME"
	}
	if hasSize {
		line += " SIZE=" + strconv.Itoa(needs.Size)
	}
	if hasWideAddress || needs.SMTPUTF8 {
		line += " SMTPUTF8"
	}
	return line, nil
}

func (c *relayConn) submit(m email.Message) *failure {
	offers := transfer.Offers{EightBitMIME: c.has("8BITMIME"), SMTPUTF8: c.has("SMTPUTF8")}
	from, refusal := mailCommand(m, offers, c.has("SIZE"))
	if refusal != nil {
		return refusal
	}

	if _, err := c.command(replyDone, from); err != nil {
		return &failure{stageSender, err}
	}
	for _, to := range m.To {
		if _, err := c.command(replyDone, "RCPT TO:<"+to+">"); err != nil {
			return &failure{stageRecipient, err}
		}
	}
	if _, err := c.command(replyMore, "DATA"); err != nil {
		return &failure{stageText, err}
	}

	w := textproto.NewWriter(bufio.NewWriter(c)).DotWriter()
	if err := transfer.Write(w, m.Raw, offers); err != nil {
		return &failure{stageText, err}
	}
	if err := w.Close(); err != nil {
		return &failure{stageEnd, err}
	}
	if _, err := c.expect(replyDone, endTime); err != nil {
		return &failure{stageEnd, err}
	}
	return nil
}

// quit ignores errors, because the outcome is settled. RFC 5321, section 4.1.1.10, demands QUIT
// even after a refusal.
func (c *relayConn) quit() {
	if !c.awaitsCommand {
		return
	}

	_ = c.conn.SetDeadline(time.Now().Add(quitTime))
	if _, err := io.WriteString(c.conn, "QUIT\r\n"); err != nil {
		return
	}
	if _, err := readReply(c.in); err == nil {
		_ = c.conn.Close() // ends TLS properly
	}
}
