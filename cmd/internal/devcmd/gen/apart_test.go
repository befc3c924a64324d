package gen

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/ring/util/slowtest"
)

const deskClass = `package desk

import (
	"context"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/flow"
	"github.com/ringfence/ringfence/actor/sqlite"
)

type State int

const (
	Open State = iota + 1
	Closed
)

type base struct{ ID int64 }

type (
	// Ticket is a request for help.
	Ticket struct {
		base
		Title, Agent string ` + "`json:\",omitempty\"`" + `
		State        State // of today
		Due          *time.Time
		Parts        map[Name][]*Ticket
		db           *sqlite.DB
	}
	Name        = string
	Page[T any] struct{ Items []T }
)

type Board struct{ db *sqlite.DB }

func (*Board) Add(ctx context.Context, t Ticket) (Page[Ticket], error) { return Page[Ticket]{}, nil }

var Classes = []actor.Class{
	actor.Define("Board", func(context.Context, *actor.State) (*Board, error) { return nil, nil }),
	flow.Define("Close", 1, flow.WithResult(func(*flow.Flow, Ticket) (State, error) { return Closed, nil })),
}
`

const deskCaller = `package main

import (
	"context"
	"fmt"

	"example.com/app/desk-api"
	"github.com/ringfence/ringfence/transport/client"
)

func main() {
	ctx := context.Background()
	c, _ := client.Dial(ctx, nil, nil)
	page, _ := deskapi.NewBoardRef(c, "a").Add(ctx, deskapi.Ticket{State: deskapi.Closed})
	state, _ := deskapi.NewCloseRef(c, "a").Await(ctx)
	fmt.Println(page.Items[0].ID, state == deskapi.Open)
}
`

func TestCallerOfStubsApartLinksNoDatabase(t *testing.T) {
	slowtest.Only(t)
	dir := newModule(t, map[string]string{"desk/desk.go": deskClass, "main.go": deskCaller})
	o := Options{Dir: filepath.Join(dir, "desk"), Out: filepath.Join(dir, "desk-api", "refs.go")}
	for _, want := range []int{1, 0} {
		if changed, err := Run(t.Context(), o); err != nil || len(changed) != want {
			t.Fatalf("got %v, %v", changed, err)
		}
	}
	stubs, _ := os.ReadFile(o.Out)
	for _, want := range []string{"// Ticket is a request for help.", "// of today",
		"Agent string `json:\",omitempty\"`", "Closed State = 2"} {
		if !strings.Contains(string(stubs), want) {
			t.Errorf("the stubs lack %s:\n%s", want, stubs)
		}
	}

	build := exec.Command("go", "build", "-o", "caller")
	build.Dir = dir
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s\n%s", err, out, stubs)
	}
	info, err := os.Stat(filepath.Join(dir, "caller"))
	if err != nil {
		t.Fatal(err)
	}
	t.Logf("the caller has %d bytes", info.Size())
	if info.Size() > 15e6 {
		t.Error("want at most 15 MB")
	}

	for more, want := range map[string]string{
		"func (State) MarshalText() ([]byte, error) { return nil, nil }":          "the method MarshalText",
		"type BoardRef int\n\nfunc (*Board) Get(context.Context, BoardRef) error": "both named BoardRef",
	} {
		write(t, dir, "desk/desk.go", deskClass+more)
		if _, err := Run(t.Context(), o); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("with %s: got %v", more, err)
		}
	}
}
