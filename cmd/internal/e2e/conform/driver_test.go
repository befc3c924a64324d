//go:build slow

package conform

import (
	"bufio"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/coder/websocket"
)

// patience is how long one command may take.
const patience = 60 * time.Second

// A target is Wrangler or Ringfence, serving a project.
type target struct {
	url      string
	cronPath string
	run      func(args []string) (stdout []byte, _ error) // its command line, on the same data
}

// A driver sends the commands of a transcript to a server.
type driver struct {
	target
	ctx     context.Context // ends all sockets and streams
	client  *http.Client
	sockets map[string]*websocket.Conn
	inboxes map[string]chan string
	kept    map[string]string
	masks   []*regexp.Regexp
	last    string // the last answer, without masks
}

// drive returns the transcript with the answers of a target. It stops at the first
// command that cannot be done.
func drive(ctx context.Context, on target, script transcript) (transcript, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	d := &driver{ctx: ctx, target: on, sockets: map[string]*websocket.Conn{},
		inboxes: map[string]chan string{}, kept: map[string]string{},
		client: &http.Client{
			Transport: &http.Transport{DisableCompression: true, DisableKeepAlives: true},
			CheckRedirect: func(*http.Request, []*http.Request) error {
				return http.ErrUseLastResponse
			}}}
	var done transcript
	for _, e := range script {
		late := time.AfterFunc(patience, cancel)
		answer, err := d.do(e.command)
		late.Stop()
		if len(answer) > 0 {
			d.last = strings.Join(answer, "\n")
		}
		for i := range answer {
			answer[i] = d.mask(answer[i])
		}
		done = append(done, exchange{command: e.command, answer: answer})
		if err != nil {
			return done, fmt.Errorf("%s: %w", e.command, err)
		}
	}
	return done, nil
}

func (d *driver) mask(line string) string {
	line = strings.ReplaceAll(line, strings.TrimPrefix(d.url, "http://"), "HOST")
	for _, m := range d.masks {
		for _, at := range slices.Backward(m.FindAllStringSubmatchIndex(line, -1)) {
			line = line[:at[len(at)-2]] + "*" + line[at[len(at)-1]:]
		}
	}
	return line
}

func (d *driver) do(command string) ([]string, error) {
	for name, value := range d.kept {
		command = strings.ReplaceAll(command, "${"+name+"}", value)
	}
	verb, rest, _ := strings.Cut(command, " ")
	name, arg, _ := strings.Cut(rest, " ")
	switch verb, _, _ = strings.Cut(verb, "@"); verb {
	case "", "#", "differs", "dates", "dev", "engine":
		return nil, nil
	case "run", "output":
		return d.runCommand(rest, verb == "output")
	case "cron":
		answer, err := d.request("GET", d.cronPath+"?cron="+url.QueryEscape(rest))
		return answer[:min(1, len(answer))], err
	case "mask":
		d.masks = append(d.masks, regexp.MustCompile(rest))
		return nil, nil
	case "keep":
		m := regexp.MustCompile(arg).FindStringSubmatch(d.last)
		if len(m) < 2 {
			return nil, errors.New("the last answer has no match")
		}
		d.kept[name] = m[1]
		return nil, nil
	case "poll":
		for {
			answer, err := d.request("GET", rest)
			if err != nil || answer[0] == "200" {
				return answer, err
			}
			time.Sleep(10 * time.Millisecond)
		}
	case "stream":
		return d.stream(name, arg)
	case "open":
		return d.open(name, arg)
	case "recv":
		count, _ := strconv.Atoi(arg)
		return d.receive(name, max(count, 1), "")
	case "await":
		return d.receive(name, 1, arg)
	case "send", "sendhex", "close":
		return nil, d.write(verb, d.sockets[name], arg)
	}
	return d.request(verb, rest)
}

var argument = regexp.MustCompile(`"(\\.|[^"\\])*"|\S+`)

func (d *driver) runCommand(line string, withOutput bool) ([]string, error) {
	args := argument.FindAllString(line, -1)
	for i := range args {
		args[i] = unquote(args[i])
	}
	out, err := d.run(args)
	if _, ok := errors.AsType[*exec.ExitError](err); ok {
		return []string{"failed"}, nil
	}
	if !withOutput {
		out = nil
	}
	return appendBody([]string{"ok"}, out), err
}

var headerPart = regexp.MustCompile(`^([A-Z][\w-]*): (.*)`)

func parseRequest(text string) (path string, header http.Header, body string) {
	parts, header := strings.Split(text, " | "), http.Header{}
	for _, part := range parts[1:] {
		if m := headerPart.FindStringSubmatch(part); m != nil {
			header.Add(m[1], m[2])
		} else {
			body = unquote(part)
		}
	}
	return parts[0], header, body
}

func unquote(text string) string {
	if s, err := strconv.Unquote(text); err == nil {
		return s
	}
	return text
}

func (d *driver) send(method, text string) (*http.Response, error) {
	path, header, body := parseRequest(text)
	req, err := http.NewRequestWithContext(d.ctx, method, d.url+path, strings.NewReader(body))
	if err != nil {
		return nil, err
	}
	req.Header = header
	return d.client.Do(req)
}

// incidental are headers that a server may choose as it likes.
var incidental = []string{"Cf-Cache-Status", "Connection", "Content-Length", "Date",
	"Sec-Websocket-Accept", "Sec-Websocket-Extensions", "Transfer-Encoding", "Upgrade",
	"X-Server-Env"}

// ofTheEdge are the lines that the port adds in place of Cloudflare's edge, which Wrangler lacks.
var ofTheEdge = []string{"vary: Accept-Encoding", "accept-ranges: bytes", "x-accel-buffering: no"}

func head(res *http.Response) []string {
	lines := []string{strconv.Itoa(res.StatusCode)}
	for _, name := range slices.Sorted(maps.Keys(res.Header)) {
		for _, value := range res.Header[name] {
			if name == "Vary" {
				value = strings.TrimSuffix(value, ", Accept-Encoding")
			}
			line := strings.ToLower(name) + ": " + value
			if !slices.Contains(incidental, name) && !slices.Contains(ofTheEdge, line) {
				lines = append(lines, line)
			}
		}
	}
	return lines
}

func headAndBody(res *http.Response) ([]string, error) {
	defer res.Body.Close()
	body, err := io.ReadAll(res.Body)
	return appendBody(head(res), body), err
}

func appendBody(lines []string, body []byte) []string {
	if !utf8.Valid(body) {
		return append(lines, "| hex "+hex.EncodeToString(body))
	}
	for line := range strings.Lines(string(body)) {
		lines = append(lines, strings.TrimSpace("| "+line))
	}
	return lines
}

func (d *driver) request(method, text string) ([]string, error) {
	res, err := d.send(method, text)
	if err != nil {
		return nil, err
	}
	return headAndBody(res)
}

// listen fills the inbox of a socket or stream, until next reports its last line.
func (d *driver) listen(name string, next func() (line string, more bool)) {
	inbox := make(chan string, 1000)
	d.inboxes[name] = inbox
	go func() {
		defer close(inbox)
		for line, more := "", true; more; {
			line, more = next()
			select {
			case inbox <- line:
			case <-d.ctx.Done():
				return
			}
		}
	}()
}

func (d *driver) stream(name, text string) ([]string, error) {
	res, err := d.send("GET", text)
	if err != nil {
		return nil, err
	}
	lines := bufio.NewScanner(res.Body)
	d.listen(name, func() (string, bool) {
		for lines.Scan() {
			if lines.Text() != "" {
				return "| " + lines.Text(), true
			}
		}
		res.Body.Close()
		if lines.Err() != nil {
			return "broken", false
		}
		return "end", false
	})
	return head(res), nil
}

func (d *driver) open(name, text string) ([]string, error) {
	path, header, _ := parseRequest(text)
	c, res, err := websocket.Dial(d.ctx, d.url+path, &websocket.DialOptions{HTTPHeader: header,
		HTTPClient: d.client, Subprotocols: header.Values("Sec-WebSocket-Protocol")})
	if err != nil && res != nil && res.StatusCode != http.StatusSwitchingProtocols {
		return headAndBody(res)
	} else if err != nil {
		return nil, err
	}
	c.SetReadLimit(16 << 20)
	d.sockets[name] = c
	d.listen(name, func() (string, bool) {
		kind, message, err := c.Read(d.ctx)
		var closed websocket.CloseError
		switch {
		case errors.As(err, &closed):
			return fmt.Sprintf("closed %d %q", closed.Code, closed.Reason), false
		case err != nil:
			return "broken", false
		case kind == websocket.MessageBinary:
			return "hex " + hex.EncodeToString(message), true
		}
		return "text " + strings.ReplaceAll(string(message), "\n", `\n`), true
	})
	return head(res), nil
}

func (d *driver) write(verb string, c *websocket.Conn, arg string) error {
	switch {
	case c == nil:
		return errors.New("that socket is not open")
	case verb == "send":
		return c.Write(d.ctx, websocket.MessageText, []byte(unquote(arg)))
	case verb == "sendhex":
		b, err := hex.DecodeString(arg)
		return errors.Join(err, c.Write(d.ctx, websocket.MessageBinary, b))
	}
	number, reason, _ := strings.Cut(arg, " ")
	code, err := strconv.Atoi(number)
	go c.Close(websocket.StatusCode(code), reason) // it waits for an answer that may never come
	return err
}

func (d *driver) receive(name string, count int, pattern string) (lines []string, _ error) {
	for wanted := regexp.MustCompile(pattern); len(lines) < count; {
		select {
		case line, ok := <-d.inboxes[name]:
			if !ok {
				return lines, errors.New("it has ended")
			} else if wanted.MatchString(line) {
				lines = append(lines, line)
			}
		case <-d.ctx.Done():
			return lines, errors.New("nothing came")
		}
	}
	return lines, nil
}
