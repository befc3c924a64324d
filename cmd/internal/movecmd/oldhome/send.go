package oldhome

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"sync"
	"time"

	"github.com/ringfence/ringfence/ring/util/sleep"
)

const (
	maxAttempts = 4
	firstPause  = 100 * time.Millisecond // between attempts; it grows fourfold
	maxSilence  = time.Minute            // of a response
	// maxThrottle bounds how long a request waits for the end of a rate limit.
	maxThrottle = 10 * time.Minute
)

// ErrStopped marks an error that all further requests would get too.
var ErrStopped = errors.New("no request can succeed")

type stoppedError struct{ error }

func (e stoppedError) Is(target error) bool { return target == ErrStopped }
func (e stoppedError) Unwrap() error        { return e.error }

// finalError is an error that another attempt would repeat.
type finalError struct{ error }

func (e finalError) Unwrap() error { return e.error }

// Final marks an error of a function that reads a response, so that the request is not repeated.
func Final(err error) error { return finalError{err} }

// sender sends the requests for one server. It limits how many run at a time, and all of them obey
// a 429 that one has got.
type sender struct {
	client *http.Client
	token  string
	slots  chan struct{}

	mu    sync.Mutex
	until time.Time // no request begins before
}

func newSender(token string, concurrency int) *sender {
	t := http.DefaultTransport.(*http.Transport).Clone()
	t.MaxIdleConnsPerHost = concurrency
	// A redirect leads to a login page, or to another site, which must not get the token.
	stay := func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	return &sender{client: &http.Client{Transport: t, CheckRedirect: stay}, token: token,
		slots: make(chan struct{}, concurrency)}
}

// throttledError is the status 429.
type throttledError struct{ retryAfter string }

func (throttledError) Error() string { return "429 Too Many Requests" }

// send makes requests until read accepts a response. build gets the number of failures so far.
func (s *sender) send(ctx context.Context, build func(failures int) (*http.Request, error),
	read func(*http.Response) error) error {
	var waited time.Duration
	for failures := 0; ; {
		q, err := build(failures)
		if err != nil {
			return err
		}
		err = s.sendOnce(ctx, q, read)
		_, isFinal := errors.AsType[finalError](err)
		throttled, isThrottled := errors.AsType[throttledError](err)

		switch {
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case isThrottled:
			pause := throttlePause(throttled.retryAfter, waited, time.Now())
			if waited += pause; waited > maxThrottle {
				return stoppedError{fmt.Errorf("%s answers %w, and would not stop within %v; "+
					"continue later", q.URL.Host, err, maxThrottle)}
			}
			s.pauseAll(pause)
		case err == nil || isFinal || errors.Is(err, ErrStopped) || failures+1 == maxAttempts:
			return err
		default:
			_ = sleep.For(ctx, firstPause<<(2*failures)) // the next attempt notices the end of ctx
			failures++
		}
	}
}

// throttlePause returns how long to wait after a 429. Without a time from the server, each pause is
// as long as all before it.
func throttlePause(retryAfter string, waited time.Duration, now time.Time) time.Duration {
	const least = 100 * time.Millisecond
	if seconds, err := strconv.ParseUint(retryAfter, 10, 32); err == nil {
		return max(time.Duration(seconds)*time.Second, least)
	}
	if at, err := http.ParseTime(retryAfter); err == nil && at.After(now) {
		return max(at.Sub(now), least)
	}
	return min(max(waited, time.Second), time.Minute)
}

func (s *sender) pauseAll(d time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if until := time.Now().Add(d); until.After(s.until) {
		s.until = until
	}
}

// Pause returns for how much longer a rate limit holds all requests back.
func (s *sender) Pause() time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	return max(time.Until(s.until), 0)
}

func (s *sender) sendOnce(ctx context.Context, q *http.Request,
	read func(*http.Response) error) error {
	select {
	case s.slots <- struct{}{}:
		defer func() { <-s.slots }()
	case <-ctx.Done():
		return ctx.Err()
	}
	for s.Pause() > 0 {
		if err := sleep.For(ctx, s.Pause()); err != nil {
			return err
		}
	}

	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	watchdog := time.AfterFunc(maxSilence, func() {
		cancel(fmt.Errorf("%s has sent nothing for %v", q.URL.Host, maxSilence))
	})
	defer watchdog.Stop()

	q.Header.Set("Authorization", "Bearer "+s.token)
	r, err := s.client.Do(q.WithContext(ctx))
	if e, ok := errors.AsType[*url.Error](err); ok {
		return e.Err
	}
	defer r.Body.Close()
	if r.StatusCode == http.StatusTooManyRequests {
		return throttledError{r.Header.Get("Retry-After")}
	}
	r.Body = watchedBody{r.Body, watchdog}
	return read(r)
}

// watchedBody postpones a watchdog whenever bytes arrive.
type watchedBody struct {
	io.ReadCloser
	watchdog *time.Timer
}

func (b watchedBody) Read(p []byte) (int, error) {
	b.watchdog.Reset(maxSilence)
	return b.ReadCloser.Read(p)
}
