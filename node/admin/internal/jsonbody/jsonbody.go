package jsonbody

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/ringfence/ringfence/actor/codec"
	"github.com/ringfence/ringfence/transport/saved"
)

// Decode reads a request. Its errors say where the JSON is wrong.
func Decode(body []byte, into any) error {
	if len(body) == 0 {
		return errors.New("the request is empty: want a JSON object")
	}
	body, err := saved.ReadJSON(body)
	if err != nil {
		return fmt.Errorf("the request %w", err)
	}
	err = codec.CheckText(body) // decoding invalid text would name another object
	if err == nil {
		err = json.Unmarshal(body, into)
	}
	if err != nil {
		return fmt.Errorf("cannot read the request: %w", err)
	}
	return nil
}

// Encode is json.Marshal, but leaves <, > and & as they are: each would take six bytes.
func Encode(v any) ([]byte, error) {
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	err := e.Encode(v)
	return bytes.TrimSuffix(b.Bytes(), []byte("\n")), err
}
