package nodetest_test

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/codec"
	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/cmd"
	"github.com/ringfence/ringfence/node/nodetest"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// slate has no method that callers could call: they come from a table.
type slate struct{ s *actor.State }

func (o slate) Alarm(ctx context.Context, _ actor.AlarmInfo) error {
	return o.s.Storage().Put(ctx, "text", "wiped")
}

func encodeAs(e codec.Encoding, v any) ([]byte, error) {
	if e == codec.EncodingJSON {
		return json.Marshal(v)
	}
	return actor.Marshal(v)
}

var slateTable = map[string]hosting.Handler[slate]{
	"write": {Argument: json.RawMessage(`{"type": "string", "maxLength": 77}`),
		Call: func(ctx context.Context, o slate, _ string, e codec.Encoding,
			arg []byte) ([]byte, error) {
			decode := actor.Unmarshal
			if e == codec.EncodingJSON {
				decode = json.Unmarshal
			}
			var text string
			if err := decode(arg, &text); err != nil {
				return nil, actor.Fail("no-text", "%v", err)
			}
			return nil, errors.Join(o.s.Storage().Put(ctx, "text", text),
				o.s.Storage().SetAlarm(ctx, time.Now().Add(time.Minute)))
		}},
	"": {Call: func(ctx context.Context, o slate, method string, e codec.Encoding,
		_ []byte) ([]byte, error) {
		if method == "broken" {
			return []byte{0xc1}, nil
		}
		text, _, err := actor.Get[string](ctx, o.s.Storage(), "text")
		if err != nil {
			return nil, err
		}
		return encodeAs(e, method+": "+text)
	}},
}

func slates(table map[string]hosting.Handler[slate]) actor.Class {
	return hosting.DefineTable("Slate", func(_ context.Context, s *actor.State) (slate, error) {
		return slate{s}, nil
	}, table, actor.Internal("secret"))
}

func TestClassFromATable(t *testing.T) {
	slowtest.Only(t)
	synctest.Test(t, func(t *testing.T) {
		c := nodetest.StartApp(t, 3, cmd.App{Classes: []actor.Class{slates(slateTable)},
			Authenticate: func(*http.Request) (actor.Principal, error) {
				return actor.Principal{Name: "ann"}, nil
			}})
		ctx, x := t.Context(), c.Client().Object("Slate", "x")
		web := func(method, path, body string, status int, want string) {
			t.Helper()
			r, _ := http.NewRequest(method, "http://shop/v1/"+path, strings.NewReader(body))
			res, err := c.Web().Do(r)
			if err != nil {
				t.Fatal(err)
			}
			defer res.Body.Close()
			if b, _ := io.ReadAll(res.Body); res.StatusCode != status ||
				!strings.Contains(string(b), want) {
				t.Errorf("%s: %d %.300s; want %d %s", path, res.StatusCode, b, status, want)
			}
		}

		gives(t, ctx, x, "write", "from Go", "k", "")
		web("POST", "objects/Slate/x/read", "", 200, `"read: from Go"`)
		web("POST", "objects/Slate/x/write", `"over HTTP"`, 200, "null")
		c.Kill(c.Owner("Slate", "x"))
		gives(t, ctx, x, "secret", nil, "again", "secret: over HTTP")
		time.Sleep(2 * time.Minute)
		gives(t, ctx, x, "read", nil, "", "read: wiped")

		web("GET", "openapi.json?class=Slate", "", 200, `"maxLength": 77`)
		web("POST", "objects/Slate/x/write", "5", 422, "no-text")
		web("POST", "objects/Slate/x/write", `"cut`, 400, "did-not-run")
		web("POST", "objects/Slate/x/secret", "", 404, "")
		gives(t, ctx, x, "broken", nil, "", "error: cannot be encoded")
		gives(t, ctx, x, "Alarm", nil, "", "error: no method")
		gives(t, ctx, x, "socket.closed", nil, "", "error: no method")
	})

	call := slateTable[""].Call
	for name, h := range map[string]hosting.Handler[slate]{"Alarm": {Call: call},
		"a.b":  {Call: call},
		"idle": {}, "typed": {Call: call, Result: json.RawMessage(`[`)}} {
		err := slates(map[string]hosting.Handler[slate]{name: h, "": {Call: call}}).Err()
		if err == nil || !strings.Contains(err.Error(), name) {
			t.Errorf("%s: %v", name, err)
		}
	}
}
