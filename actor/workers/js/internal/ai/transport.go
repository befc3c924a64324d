package ai

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/ringfence/ringfence/actor/workers/program"
)

const (
	// maxResponse is the size of the largest response that is no stream.
	maxResponse = 32 << 20
	maxError    = 4 << 10
)

// Transport answers a request whose body has "model" and "inputs". A failure is a response with a
// status of 400 or more, and the message as its body.
type Transport struct {
	Server *program.AIServer // nil: the operator has named none
	Next   http.RoundTripper
}

// failure is an error with the status of its response.
type failure struct {
	status int
	error
}

// Cloudflare's messages begin with a code, by which libraries decide whether to retry.
const (
	codeNoModel = "5007: "
	codeBusy    = "3040: "
)

// RoundTrip implements http.RoundTripper.
func (t *Transport) RoundTrip(req *http.Request) (*http.Response, error) {
	defer req.Body.Close()
	resp, err := t.run(req)
	if err == nil || req.Context().Err() != nil {
		return resp, err
	}
	f, known := errors.AsType[failure](err)
	if !known {
		f.status = http.StatusBadGateway
	}
	return respond(f.status, "text/plain; charset=utf-8", []byte(t.hideKey(err.Error()))), nil
}

// hideKey is for the server's messages. Some quote the key that they refuse.
func (t *Transport) hideKey(text string) string {
	if t.Server == nil || t.Server.Key == "" {
		return text
	}
	return strings.ReplaceAll(text, t.Server.Key, "[key]")
}

func respond(status int, contentType string, body []byte) *http.Response {
	return &http.Response{StatusCode: status, Status: fmt.Sprint(status, " ",
		http.StatusText(status)),
		Header: http.Header{"Content-Type": {contentType}}, ContentLength: int64(len(body)),
		Body: io.NopCloser(bytes.NewReader(body))}
}

func (t *Transport) run(req *http.Request) (*http.Response, error) {
	task, err := t.readTask(req.Body)
	if err != nil {
		return nil, failure{http.StatusBadRequest, err}
	}
	resp, err := t.send(req, task)
	if err != nil {
		return nil, fmt.Errorf("cannot reach the server of --ai-server: %w", err)
	}
	if task.streams && resp.StatusCode == http.StatusOK {
		out := respond(http.StatusOK, "text/event-stream", nil)
		out.Body, out.ContentLength = newStream(resp.Body, task, t.hideKey), -1
		return out, nil
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return nil, t.describeRefusal(resp)
	}
	body, err := io.ReadAll(io.LimitReader(resp.Body, maxResponse+1))
	if err != nil {
		return nil, fmt.Errorf("cannot read the response of the AI server: %w", err)
	} else if len(body) > maxResponse {
		return nil, fmt.Errorf("the AI server's response has over %d MiB; send fewer texts at once",
			maxResponse>>20)
	}
	result, err := task.convertResponse(body)
	if err != nil && readError(body) != "" {
		err = errors.New("the AI server has failed: " + readError(body))
	}
	if err == nil {
		body, err = json.Marshal(result)
	}
	return respond(http.StatusOK, "application/json", body), err
}

func (t *Transport) readTask(body io.Reader) (*task, error) {
	var run struct {
		Model  string
		Inputs object
	}
	if json.NewDecoder(body).Decode(&run) != nil {
		return nil, errors.New("run needs the name of a model, and an object with its inputs")
	}
	if t.Server == nil {
		return nil, errors.New("env.AI has no server; start the nodes, or dev, with --ai-server " +
			"URL and --ai-model " + run.Model + "=MODEL")
	}
	model, listed := t.Server.Models[run.Model]
	if !listed {
		return nil, fmt.Errorf("%sNo such model %.200s: this process has %s; add a model for "+
			"chats or embeddings with --ai-model %.200[2]s=MODEL. Other tasks are not "+
			"supported by Ringfence", codeNoModel, run.Model,
			strings.Join(slices.Sorted(maps.Keys(t.Server.Models)), ", "))
	}
	task, err := convertInputs(run.Inputs, model.Name)
	if err == nil {
		task.keepsFormat = model.KeepsFormat
	}
	return task, err
}

func (t *Transport) send(from *http.Request, task *task) (*http.Response, error) {
	body, err := json.Marshal(task.body)
	if err != nil {
		return nil, err
	}
	req, err := http.NewRequestWithContext(from.Context(), http.MethodPost, t.Server.URL+task.path,
		bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	req.Header.Set("Content-Type", "application/json")
	if t.Server.Key != "" {
		req.Header.Set("Authorization", "Bearer "+t.Server.Key)
	}
	for _, name := range []string{"Traceparent", "Tracestate"} {
		if values := from.Header[name]; values != nil {
			req.Header[name] = values
		}
	}
	return t.Next.RoundTrip(req)
}

// describeRefusal never keeps the status of a redirect, which the runtime would follow.
func (t *Transport) describeRefusal(resp *http.Response) error {
	body, _ := io.ReadAll(io.LimitReader(resp.Body, maxError)) // the status says enough
	text := cmp.Or(readError(body), strings.ToValidUTF8(strings.TrimSpace(string(body)), ""))
	code, remedy, status := "", "", resp.StatusCode
	switch {
	case status == http.StatusTooManyRequests, status == http.StatusServiceUnavailable:
		code = codeBusy
	case status == http.StatusUnauthorized, status == http.StatusForbidden:
		remedy = "; check --ai-key-file"
	case status == http.StatusNotFound, status < http.StatusBadRequest:
		remedy, status = "; check --ai-server and --ai-model", http.StatusBadGateway
	}
	return failure{status, fmt.Errorf("%sthe AI server has answered %s: %.500s%s", code,
		resp.Status,
		t.hideKey(text), remedy)}
}
