package js_test

import (
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/actor/workers/egress"
	"github.com/ringfence/ringfence/actor/workers/js"
	"github.com/ringfence/ringfence/actor/workers/jstest"
	"github.com/ringfence/ringfence/actor/workers/program"
)

const aiCaller = `import { DurableObject } from "cloudflare:workers"
export class Test extends DurableObject {
  async run(text) {
    try {
      const result = await this.env.AI.run(...JSON.parse(text))
      if (result instanceof Response) return String(result.status)
      if (result instanceof ReadableStream) return await new Response(result).text()
      delete result.choices
      return JSON.stringify(result)
    } catch (e) {
      return [e.message, e.cause?.message ?? e.cause].join(" ")
    }
  }
  async abort() {
    const c = new AbortController()
    const stream = await this.env.AI.run("chat", { prompt: "", stream: true }, { signal: c.signal })
    const reader = stream.getReader(), { value } = await reader.read()
    c.abort()
    return new TextDecoder().decode(value) + await reader.read().catch((e) => e.name)
  }
}`

// startAI returns a World whose env.AI has a mock as its server, which fetch may not reach.
func startAI(t *testing.T, mock http.HandlerFunc) *jstest.World {
	server := httptest.NewServer(mock)
	t.Cleanup(server.Close)
	none, _ := egress.Parse([]string{"none"})
	p := jstest.NewProgram(aiCaller)
	p.Local = []binding.Binding{{Kind: binding.AI, Name: "AI"}}
	return jstest.NewWith(t, js.Config{FetchAllow: none,
		AI: &program.AIServer{URL: server.URL + "/v1",
			Key: "the-key", Models: map[string]program.AIModel{"chat": {Name: "llama"},
				"newer": {Name: "kimi", KeepsFormat: true}, "vectors": {Name: "bge"}}}}, p)
}

func runAI(w *jstest.World, arguments string) (text string) {
	result := w.Call("Test/a", "run", arguments)
	if json.Unmarshal([]byte(result), &text) != nil {
		return result
	}
	return text
}

func TestAIConvertsRuns(t *testing.T) {
	const (
		hello  = `{"choices":[{"message":{"content":"hi"}}],"usage":{"total_tokens":3}}`
		delta  = `data: {"choices":[{"delta":{"content":"hi"}}]}` + "\r\n\r\n"
		stream = `["chat", {"prompt": "a", "stream": true}]`
	)
	for name, c := range map[string]struct {
		run, sent   string
		status      int
		reply, want string
	}{
		"a prompt": {`["chat", {"prompt": "a", "max_tokens": 5, "top_k": null, "model": "gpt"}]`,
			`/v1/chat/completions {"max_tokens":5,"messages":[{"content":"a","role":"user"}],` +
				`"model":"llama","stream":false}`, 200, hello,
			`{"response":"hi","tool_calls":[],"usage":{"total_tokens":3}}`},
		"Cloudflare's own tools": {`["chat", {"messages": [{"role": "tool", "content": "1"}],
			"tools": [{"name": "add"}]}]`,
			`"role":"user"}],"model":"llama","stream":false,` +
				`"tools":[{"function":{"name":"add"},"type":"function"}]`, 200,
			`{"choices":[{"message":{"content":null,"tool_calls":[
				{"id":"1","function":{"name":"add","arguments":"{\"a\":1}"}},
				{"id":"2","function":{"name":"add","arguments":"{\"a\""}}]}}]}`,
			`[{"arguments":{"a":1},"id":"1","name":"add"},{"arguments":"{\"a\"","id":"2"`},
		"JSON mode": {`["chat", {"prompt": "a", "response_format": {"type": "json_schema",
			"json_schema": {"type": "object"}}}]`, `{"name":"response","schema":{"type":"object"}}`,
			200, `{"choices":[{"message":{"content":"{\"a\":1}"}}]}`, `"response":{"a":1}`},
		"embeddings": {`["vectors", {"text": ["a", "b"]}]`,
			`/v1/embeddings {"input":["a","b"],"model":"bge"}`, 200,
			`{"data":[{"index":1,"embedding":[3,4]},{"index":0,"embedding":[1,0.25]}]}`,
			`{"data":[[1,0.25],[3,4]],"shape":[2,2]}`},
		"a stream": {stream, `"stream":true,"stream_options":{"include_usage":true}`, 200,
			": ping\n\n" + delta + `data:{"choices":[],"usage":{"total_tokens":3}}` +
				"\n\ndata: [DONE]\n\n",
			"data: {\"response\":\"hi\"}\n\ndata: {\"response\":\"\",\"usage\":{\"total_tokens\":3}}" +
				"\n\ndata: [DONE]\n\n"},
		"a newer model": {strings.Replace(stream, "chat", "newer", 1), `"kimi"`, 200,
			delta + "data: [DONE]\n\n", strings.TrimSpace(delta) + "\n\n"},
		"a stream that breaks off": {stream, "", 200, delta, "before the answer was complete"},
		"a stream that fails": {stream, "", 200, delta + `data: {"error":{"message":"the-key?"}}`,
			"has failed: [key]?"},
		"a wrong key": {stream, "", 401, `{"error":{"message":"not the-key"}}`,
			"401 Unauthorized: not [key]; check --ai-key-file"},
		"a busy server": {stream, "", 429, `{"error":"later"}`, "3040: "},
		"a redirect":    {stream, "", 307, "", "check --ai-server"},
		"a web page":    {`["chat", {"prompt": "a"}]`, "", 200, "<html>", "such as /v1"},
		"a raw response": {`["chat", {"prompt": "a"}, {"returnRawResponse": true}]`, "", 429, "",
			"429"},
		"another model": {`["@cf/flux", {"prompt": "a"}]`, "", 0, "", "--ai-model @cf/flux=MODEL"},
		"another task": {`["chat", {"audio": [1]}]`, "", 0, "",
			"the input audio is not supported"},
		"a translation": {`["chat", {"text": "a", "target_lang": "fr"}]`, "", 0, "",
			"target_lang"},
		"no inputs": {`["chat"]`, "", 0, "", "neither messages nor prompt"},
		"a batch":   {`["chat", {}, {"queueRequest": true}]`, "", 0, "", "not supported"},
	} {
		t.Run(name, func(t *testing.T) {
			w := startAI(t, func(w http.ResponseWriter, r *http.Request) {
				body, _ := io.ReadAll(r.Body)
				if sent := r.URL.Path + " " + string(body); !strings.Contains(sent, c.sent) ||
					c.status == 0 || r.Header.Get("Authorization") != "Bearer the-key" {
					t.Errorf("the server got %s, with %v", sent, r.Header)
				}
				w.Header().Set("Location", "/elsewhere")
				w.WriteHeader(max(c.status, http.StatusOK))
				io.WriteString(w, c.reply)
			})
			if got := runAI(w, c.run); !strings.Contains(got, c.want) {
				t.Errorf("got %s, want %s", got, c.want)
			}
		})
	}
}

func TestAIStreamsUntilItsSignal(t *testing.T) {
	ended := make(chan struct{})
	w := startAI(t, func(w http.ResponseWriter, r *http.Request) {
		io.Copy(io.Discard, r.Body)
		io.WriteString(w, `data: {"choices":[{"delta":{"content":"hi"}}]}`+"\n\n")
		w.(http.Flusher).Flush()
		<-r.Context().Done()
		close(ended)
	})
	if got := w.Call("Test/a", "abort", nil); got != `"data: {\"response\":\"hi\"}\n\nAbortError"` {
		t.Errorf("got %s", got)
	}
	<-ended
}

func TestAIHasNoDefaultServer(t *testing.T) {
	p := jstest.NewProgram(aiCaller)
	p.Local = []binding.Binding{{Kind: binding.AI, Name: "AI"}}
	got := runAI(jstest.NewWith(t, js.Config{}, p), `["@cf/a", {"prompt": "a"}]`)
	if !strings.Contains(got, "--ai-server URL and --ai-model @cf/a=MODEL") {
		t.Errorf("got %s", got)
	}
}
