package transport

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ringfence/ringfence/ring/util/sleep"
)

const roundPause = 100 * time.Millisecond

// FormatRetryAfter returns d as the value of HTTP's Retry-After: whole seconds, and at least one.
func FormatRetryAfter(d time.Duration) string {
	return fmt.Sprint(int64((max(d, 1)-1)/time.Second) + 1)
}

// Final marks the error of an attempt after which nothing may be sent again, to any server.
func Final(err error) error { return final{err} }

type final struct{ error }

// Retry is the policy for operators' requests. It calls try with one server after the other until
// one succeeds, and goes round again while all failures are [Transient] and ctx lasts. An attempt
// that got no response may have taken effect, so try must be safe to repeat, or return [Final].
//
//   - A round allows each server as much time as all rounds before it took, so that a slow request
//     succeeds in the end.
//   - One of several servers gets only that time, and a second for its refusal to arrive. A frozen
//     server must not use up the time of the others.
//   - servers returns those of the next round. It should begin with the one that has answered last.
//     Otherwise each request of a long command would wait for a frozen one.
func Retry(ctx context.Context, servers func() []string,
	try func(ctx context.Context, server string) error) error {
	var refusal, last error // a refusal says more than another node's timeout
	for began := time.Now(); ctx.Err() == nil; sleep.For(ctx, roundPause) {
		list := servers()
		errs := runRound(WithAttemptTimeout(ctx, time.Since(began)), list, try)
		if len(errs) == 0 || slices.ContainsFunc(errs, isLasting) {
			return summarizeRound(list, errs)
		}
		for _, err := range errs {
			if e, ok := Answer(err); ok {
				refusal = fmt.Errorf("%w; if this persists, run doctor", e)
			}
		}
		if last == nil || ctx.Err() == nil { // a round that was cut short says only that
			last = summarizeRound(list, errs)
		}
	}
	return cmp.Or(refusal, last, context.Cause(ctx))
}

// TryEach is a single round of [Retry].
func TryEach(ctx context.Context, servers []string, try func(context.Context, string) error) error {
	return summarizeRound(servers, runRound(ctx, servers, try))
}

func isLasting(err error) bool { return !Transient(err) }

// runRound tries the servers until one succeeds. If none does, it returns their errors.
func runRound(ctx context.Context, servers []string,
	try func(context.Context, string) error) (errs []error) {
	if len(servers) == 0 {
		return []error{errors.New("no node is known yet")}
	}
	for _, server := range servers {
		one, cancel := ctx, context.CancelFunc(func() {})
		if len(servers) > 1 {
			one, cancel = context.WithTimeout(ctx, AttemptTimeout(ctx)+time.Second)
		}
		err := try(one, server)
		cancel()
		if err == nil {
			return nil
		}
		if _, ok := errors.AsType[final](err); ok {
			return []error{err}
		}
		errs = append(errs, err)
		if ctx.Err() != nil {
			break
		}
	}
	return errs
}

// summarizeRound returns one error for those of a round.
func summarizeRound(servers []string, errs []error) error {
	if len(errs) == 0 {
		return nil
	}
	if f, ok := errors.AsType[final](errs[0]); ok {
		return f.error
	}
	if i := slices.IndexFunc(errs, isLasting); i >= 0 {
		if e, ok := Answer(errs[i]); ok {
			return e
		}
	}
	text := func(err error) string { // without the server's address
		for _, s := range servers {
			if rest, ok := strings.CutPrefix(err.Error(), s+": "); ok {
				return rest
			}
		}
		return err.Error()
	}
	if slices.ContainsFunc(errs, func(err error) bool { return text(err) != text(errs[0]) }) {
		return fmt.Errorf("the request failed on every node:\n%w", errors.Join(errs...))
	}
	if e, ok := errors.AsType[*Refused](errs[0]); ok {
		return e
	}
	return errs[0]
}
