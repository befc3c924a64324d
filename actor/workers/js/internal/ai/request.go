package ai

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
)

// object is a JSON object whose values pass unchanged.
type object map[string]json.RawMessage

func (o object) set(key string, v any) { o[key], _ = json.Marshal(v) } // v has only JSON's types

// has reports whether a key has a value that asks for something.
func (o object) has(key string) bool {
	text := string(o[key])
	return text != "" && text != "null" && text != "false"
}

// task is a run as the server gets it.
type task struct {
	path        string
	body        object
	streams     bool
	wantsJSON   bool // the response is parsed
	keepsFormat bool
}

const (
	pathChat       = "/chat/completions"
	pathEmbeddings = "/embeddings"
)

// otherInputs are those of other tasks, and options that only Cloudflare's own models have.
var otherInputs = []string{"audio", "image", "image_b64", "mask", "num_steps", "steps", "input",
	"input_text", "source_lang", "target_lang", "speaker", "lang", "query", "contexts", "requests",
	"lora", "raw", "web_search_options"}

// chatInputs are those that Cloudflare's chat models take, and that reach the server. Any other may
// mean more there: a router's fallbacks or api_base would get past the operator's list of models.
var chatInputs = []string{"chat_template_kwargs", "frequency_penalty", "guided_json", "logit_bias",
	"logprobs", "max_completion_tokens", "max_tokens", "n", "parallel_tool_calls",
	"presence_penalty", "reasoning_effort", "repetition_penalty", "seed", "stop", "stream_options",
	"temperature", "tool_choice", "top_k", "top_logprobs", "top_p", "user"}

// convertInputs returns the task for the inputs of a run.
func convertInputs(inputs object, model string) (*task, error) {
	for _, key := range otherInputs {
		if inputs.has(key) {
			return nil, fmt.Errorf("the input %s is not supported by Ringfence, which runs only "+
				"chats and embeddings", key)
		}
	}
	t := &task{body: object{}}
	var err error
	switch {
	case inputs.has("messages"), inputs.has("prompt"):
		err = t.convertChat(inputs)
	case inputs.has("text"):
		t.path, t.body["input"] = pathEmbeddings, inputs["text"]
	default:
		err = errors.New("the inputs have neither messages nor prompt for a chat, nor text for " +
			"embeddings; other tasks are not supported by Ringfence")
	}
	// last, or the code could choose one that the operator has not listed
	t.body.set("model", model)
	return t, err
}

func (t *task) convertChat(inputs object) (err error) {
	t.path, t.streams, t.body = pathChat, inputs.has("stream"), maps.Clone(inputs)
	maps.DeleteFunc(t.body, func(key string, value json.RawMessage) bool {
		return string(value) == "null" || !slices.Contains(chatInputs, key)
	})
	t.body.set("stream", t.streams)
	if t.streams && !inputs.has("stream_options") {
		t.body.set("stream_options", map[string]bool{"include_usage": true})
	}
	messages := []object{{"role": []byte(`"user"`), "content": inputs["prompt"]}}
	if inputs.has("messages") {
		if messages = nil; json.Unmarshal(inputs["messages"], &messages) != nil {
			return errors.New("messages must be a list of objects with role and content")
		}
	}
	for _, m := range messages {
		// Cloudflare's own format has no IDs, and OpenAI's refuses a result without one.
		if string(m["role"]) == `"tool"` && !m.has("tool_call_id") {
			m.set("role", "user")
		}
	}
	t.body.set("messages", messages)
	return errors.Join(t.convertTools(inputs), t.convertFormat(inputs))
}

// convertTools takes tools in both of Cloudflare's formats.
func (t *task) convertTools(inputs object) error {
	var all []object
	for _, key := range []string{"tools", "functions"} {
		var tools []object
		if inputs.has(key) && json.Unmarshal(inputs[key], &tools) != nil {
			return fmt.Errorf("%s must be a list of objects", key)
		}
		for _, tool := range tools {
			if tool.has("name") {
				wrapped := object{"type": []byte(`"function"`)}
				wrapped.set("function", tool)
				tool = wrapped
			}
			all = append(all, tool)
		}
	}
	t.body.set("tools", all)
	if inputs.has("function_call") && !inputs.has("tool_choice") {
		choice := inputs["function_call"]
		t.body["tool_choice"] = choice // "none" or "auto"
		if choice[0] == '{' {
			t.body.set("tool_choice", object{"type": []byte(`"function"`), "function": choice})
		}
	}
	if all == nil { // servers refuse an empty list
		delete(t.body, "tools")
		delete(t.body, "tool_choice")
	}
	return nil
}

// convertFormat wraps a bare schema, which Cloudflare takes in place of a named one.
func (t *task) convertFormat(inputs object) error {
	var format struct {
		Type   string `json:"type"`
		Schema object `json:"json_schema,omitempty"`
	}
	if !inputs.has("response_format") {
		return nil
	} else if json.Unmarshal(inputs["response_format"], &format) != nil {
		return errors.New("response_format must be an object with a type")
	}
	t.wantsJSON = format.Type != "text"
	if format.Schema != nil && !format.Schema.has("schema") {
		named := object{"name": []byte(`"response"`)}
		named.set("schema", format.Schema)
		format.Schema = named
	}
	t.body.set("response_format", format)
	return nil
}
