package editor

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/ringfence/ringfence/node/deploy"
)

// PreviewStep is a request about the node's preview. Do says which of the other fields count.
type PreviewStep struct {
	Do string `json:"do"`

	Draft                        // start
	deploy.PreviewRequest        // fetch; open has Path, and call has Method
	Class                 string `json:"class"`  // call
	Key                   string `json:"key"`    // call
	Socket                int    `json:"socket"` // send, close
	Text                  string `json:"text"`   // send
	After                 int    `json:"after"`  // events

	Argument json.RawMessage `json:"argument"` // call
}

// PreviewState is the answer to a PreviewStep.
type PreviewState struct {
	Preview  *deploy.PreviewInfo     `json:"preview"` // null: none runs
	Response *deploy.PreviewResponse `json:"response,omitempty"`
	Result   json.RawMessage         `json:"result,omitempty"`
	Socket   int                     `json:"socket,omitempty"`
	Events   []deploy.PreviewEvent   `json:"events,omitempty"`
}

// Preview takes a step.
func (e *Editor) Preview(ctx context.Context, q *PreviewStep) (s PreviewState, err error) {
	p := e.preview
	if p == nil {
		return s, errNoEngine
	}
	// Another operator may have started a preview of another Worker since this one last looked.
	if info := p.Info(); info != nil && q.Worker != "" && q.Worker != info.Worker &&
		q.Do != "start" && q.Do != "events" {
		return s, fmt.Errorf("this node now previews the Worker %s; start yours again", info.Worker)
	}
	switch q.Do {
	case "start":
		err = e.build(ctx, &q.Draft, func(u *deploy.Upload) error {
			_, err := p.Start(ctx, u)
			return err
		})
	case "fetch":
		s.Response, err = p.Fetch(ctx, q.PreviewRequest)
	case "call":
		s.Result, err = p.Call(ctx, q.Class, q.Key, q.Method, q.Argument)
	case "open":
		s.Socket, err = p.Open(ctx, q.Path)
	case "send":
		err = p.Send(q.Socket, q.Text)
	case "close":
		p.CloseSocket(q.Socket)
	case "events":
		s.Events = p.Events(q.After)
	case "stop":
		p.Stop()
	default:
		err = fmt.Errorf(`"do" is %.40q; want start, fetch, call, open, send, close, events or stop`,
			q.Do)
	}
	s.Preview = p.Info()
	return s, err
}
