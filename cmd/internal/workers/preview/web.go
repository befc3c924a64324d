package preview

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/coder/websocket"

	"github.com/ringfence/ringfence/node/deploy"
	"github.com/ringfence/ringfence/transport"
)

const (
	maxBody    = 1 << 20         // that is shown of a response
	bodyTime   = 5 * time.Second // for which a response's stream is read
	maxSockets = 16
	maxMessage = transport.MaxWideMessage // as much as an object may send
)

// address returns the URL that the Worker sees.
func address(path string) (string, error) {
	path = cmp.Or(strings.TrimSpace(path), "/")
	if _, err := url.Parse("http://localhost" + path); err != nil || path[0] != '/' {
		return "", fmt.Errorf("%.100q is not a path; give one such as /rooms/a?name=b", path)
	}
	before, query, has := strings.Cut(path, "?")
	if has { // a browser does so, and a request with a space is malformed
		path = before + "?" + strings.ReplaceAll(query, " ", "%20")
	}
	return "http://localhost" + path, nil
}

// Fetch implements deploy.Previewer.
func (p *Previewer) Fetch(ctx context.Context,
	q deploy.PreviewRequest) (*deploy.PreviewResponse, error) {
	s, err := p.running()
	if err != nil {
		return nil, err
	}
	r, err := s.fetch(ctx, &q)
	if err != nil {
		return nil, p.events.hide(fmt.Errorf("cannot send the request: %w", err))
	}
	return r, nil
}

func (s *session) fetch(ctx context.Context,
	q *deploy.PreviewRequest) (*deploy.PreviewResponse, error) {
	ctx, cancel := s.within(ctx, requestTime)
	defer cancel()
	to, err := address(q.Path)
	if err != nil {
		return nil, err
	}
	method := strings.ToUpper(strings.TrimSpace(q.Method))
	req, err := http.NewRequestWithContext(ctx, method, to, strings.NewReader(q.Body))
	if err != nil {
		return nil, err
	}
	for _, h := range q.Headers {
		req.Header.Add(strings.TrimSpace(h[0]), h[1])
	}
	req.Host = req.Header.Get("Host")
	resp, err := s.http.Do(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	// The body of an upgrade is the connection, which no context ends.
	defer time.AfterFunc(bodyTime, func() { cancel(); resp.Body.Close() }).Stop()
	body, err := io.ReadAll(io.LimitReader(resp.Body, maxBody+1))
	out := &deploy.PreviewResponse{Status: resp.StatusCode, Headers: [][2]string{},
		Cut: err != nil || len(body) > maxBody}
	text := clip(s.events.redact(string(body)), maxBody) // the page of an error has its text
	out.Body, out.Binary = strings.ToValidUTF8(text, "\uFFFD"), !utf8.ValidString(text)
	for _, name := range slices.Sorted(maps.Keys(resp.Header)) {
		for _, value := range resp.Header[name] {
			out.Headers = append(out.Headers, [2]string{name, s.events.redact(value)})
		}
	}
	return out, nil
}

// socket is the client's end of a WebSocket.
type socket = websocket.Conn

// Open implements deploy.Previewer.
func (p *Previewer) Open(ctx context.Context, path string) (int, error) {
	s, err := p.running()
	if err != nil {
		return 0, err
	}
	number := int(p.sockets.Add(1))
	if err := s.open(ctx, path, number); err != nil {
		return 0, p.events.hide(fmt.Errorf("cannot open the WebSocket: %w", err))
	}
	return number, nil
}

func (s *session) open(ctx context.Context, path string, number int) error {
	ctx, cancel := s.within(ctx, requestTime)
	defer cancel()
	to, err := address(path)
	if err != nil {
		return err
	}
	c, resp, err := websocket.Dial(ctx, to, &websocket.DialOptions{HTTPClient: s.http})
	if err != nil && resp != nil && resp.StatusCode != http.StatusSwitchingProtocols {
		return fmt.Errorf("the Worker has answered with status %d; check the path", resp.StatusCode)
	} else if err != nil {
		return err
	}
	c.SetReadLimit(maxMessage)
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.sockets == nil:
		err = deploy.ErrNoPreview
	case len(s.sockets) >= maxSockets:
		err = fmt.Errorf("a preview has at most %d; close one", maxSockets)
	default:
		s.sockets[number] = c
		s.readers.Go(func() { s.read(c, number) })
		return nil
	}
	_ = c.CloseNow()
	return err
}

// read makes events of a socket's messages and of its end.
func (s *session) read(c *socket, number int) {
	defer c.CloseNow()
	for {
		kind, data, err := c.Read(s.ctx)
		e := deploy.PreviewEvent{Kind: deploy.PreviewMessage, Socket: number, Text: string(data)}
		if err != nil {
			s.mu.Lock()
			delete(s.sockets, number)
			s.mu.Unlock()
			e.Kind, e.Text = deploy.PreviewClose, "1006"
			if closed, ok := errors.AsType[websocket.CloseError](err); ok {
				e.Text = strings.TrimSpace(fmt.Sprintf("%d %s", closed.Code, closed.Reason))
			}
			s.events.add(e)
			return
		}
		if kind == websocket.MessageBinary {
			e.Text = fmt.Sprintf("%d bytes: %.64q", len(data), s.events.redact(e.Text))
		}
		s.events.add(e)
	}
}

// awaitSockets waits for the last events of the sockets, after the end of the preview.
func (s *session) awaitSockets() {
	s.mu.Lock()
	s.sockets = nil
	s.mu.Unlock()
	s.readers.Wait()
}

func (p *Previewer) socket(number int) (*session, *socket, error) {
	s, err := p.running()
	if err != nil {
		return nil, nil, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if c := s.sockets[number]; c != nil {
		return s, c, nil
	}
	return nil, nil, fmt.Errorf("WebSocket %d is not open; open another one", number)
}

// Send implements deploy.Previewer.
func (p *Previewer) Send(number int, text string) error {
	s, c, err := p.socket(number)
	if err == nil {
		ctx, cancel := context.WithTimeout(s.ctx, requestTime)
		defer cancel()
		err = c.Write(ctx, websocket.MessageText, []byte(text))
	}
	if err != nil {
		return fmt.Errorf("cannot send the message: %w", err)
	}
	return nil
}

// CloseSocket implements deploy.Previewer.
func (p *Previewer) CloseSocket(number int) {
	if _, c, err := p.socket(number); err == nil {
		_ = c.Close(websocket.StatusNormalClosure, "") // its reader reports the end
	}
}
