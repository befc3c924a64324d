package transport

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// playServer behaves as the server's name says.
func playServer(ctx context.Context, server string) error {
	switch server {
	case "frozen":
		<-ctx.Done()
		return ctx.Err()
	case "slow":
		const work = 4 * time.Second
		time.Sleep(min(work, AttemptTimeout(ctx)))
		if AttemptTimeout(ctx) < work {
			return Refuse(CodeBusy, "too slow")
		}
	case "dead", "gone":
		return fmt.Errorf("%s: connection refused", server)
	case "busy":
		return Refuse(CodeBusy, "too busy")
	case "refusing":
		return fmt.Errorf("%s: %w", server, Refuse(CodeOther, "no"))
	case "final":
		return Final(errors.New("it may have run"))
	}
	return nil
}

func TestRetry(t *testing.T) {
	// "|" separates rounds, and the last one repeats. The timeout is 10 s.
	for _, c := range []struct{ rule, rounds, attempts, err string }{
		{"a success ends the round", "dead ok busy", "dead@0s ok@0s", ""},
		{"frozen servers are passed", "frozen frozen ok", "frozen@0s frozen@3s ok@6s", ""},
		{"the only server gets all the time", "frozen", "frozen@0s", "context deadline exceeded"},
		{"a slow request gets more time", "slow", "slow@0s slow@2.1s slow@4.3s", ""},
		{"the servers may change", "|busy|ok", "busy@100ms ok@200ms", ""},
		{"no server is not a success", "", "", "no node is known yet"},
		{"nothing follows a final error", "dead final ok", "dead@0s final@0s", "it may have run"},
		{"another server may accept", "refusing ok", "refusing@0s ok@0s", ""},
		{"no round follows a lasting refusal", "busy refusing", "busy@0s refusing@0s", "no"},
		{"a refusal outranks other failures", "busy|dead|frozen", "busy@0s dead@100ms frozen@200ms",
			"too busy; if this persists, run doctor"},
		{"a failure outranks the timeout", "dead gone|frozen", "dead@0s gone@0s frozen@100ms",
			"dead: connection refused"},
		{"nothing follows the timeout", "frozen frozen frozen frozen ok",
			"frozen@0s frozen@3s frozen@6s frozen@9s", "context deadline exceeded"},
	} {
		t.Run(c.rule, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
				defer cancel()
				rounds, round, began := strings.Split(c.rounds, "|"), -1, time.Now()
				var attempts []string
				err := Retry(ctx, func() []string {
					round = min(round+1, len(rounds)-1)
					return strings.Fields(rounds[round])
				}, func(ctx context.Context, server string) error {
					attempts = append(attempts, fmt.Sprint(server, "@", time.Since(began)))
					return playServer(ctx, server)
				})
				if got := strings.Join(attempts, " "); got != c.attempts {
					t.Errorf("attempts %q, want %q", got, c.attempts)
				}
				if err == nil && c.err != "" || err != nil && err.Error() != c.err {
					t.Errorf("error %v, want %q", err, c.err)
				}
			})
		})
	}
}

func TestRetrySendsNothingOnceCancelled(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	err := Retry(ctx, func() []string { return []string{"ok"} }, playServer)
	if !errors.Is(err, context.Canceled) {
		t.Errorf("got %v", err)
	}
}

func TestTryEachListsDifferentFailures(t *testing.T) {
	const want = "the request failed on every node:\ndead: connection refused\ntoo busy"
	if err := TryEach(t.Context(), []string{"dead", "busy"}, playServer); fmt.Sprint(err) != want {
		t.Errorf("got %v", err)
	}
}

func TestRefusalsAreClassified(t *testing.T) {
	for _, c := range []struct {
		refusal            Refused
		transient, unknown bool
	}{
		{Refused{Code: CodeNotSequencer}, true, false},
		{Refused{Text: "the cluster is forming: this node has no ring yet"}, true, false},
		{Refused{Text: `the question "find" is not known here`}, false, true},
		{Refused{Code: CodeForbidden, Text: "it takes one of the roles node"}, false, true},
		{Refused{Code: CodeForbidden, Text: "it takes one of the roles node, admin"}, false, false},
		{Refused{Handshake: true, Text: "it is not known here"}, true, false},
		{Refused{Handshake: true, Code: CodeUntrusted}, false, false},
		{Refused{Handshake: true, Code: CodeForbidden}, false, false},
	} {
		err := fmt.Errorf("server: %w", &c.refusal)
		if Transient(err) != c.transient || UnknownRequest(err) != c.unknown {
			t.Errorf("%+v: transient %t, unknown %t", c, Transient(err), UnknownRequest(err))
		}
	}
}
