package mail

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync/atomic"
	"time"

	"github.com/ringfence/ringfence/actor/workers/email"
	"github.com/ringfence/ringfence/cmd/internal/workers/mail/bounce"
)

// keyTime bounds the wait for the key of the bounce addresses.
const keyTime = 10 * time.Second

// noWorkers is the cause of a deferral.
const noWorkers = "the cluster cannot look up its Workers"

// Cluster is what Bounces needs of its process.
type Cluster interface {
	// LoadBounceKey returns the cluster's key. If there is none, it stores fresh, which may be nil.
	LoadBounceKey(ctx context.Context, fresh []byte) ([]byte, error)
	// IsUpgraded reports whether all members run this release.
	IsUpgraded() bool
	// ListWorkers returns the names of the deployed Workers.
	ListWorkers(ctx context.Context) ([]string, error)
	// FindWorker returns the Worker that gets an address's mail, or else an *email.Rejection.
	FindWorker(ctx context.Context, address string) (string, error)
	// ListsEmail reports whether a Worker has this very address, and not only a catch-all.
	ListsEmail(ctx context.Context, address string) (bool, error)
	// RunHandler returns when the handler of the recipient's Worker has ended.
	RunHandler(ctx context.Context, m email.Incoming) error
	// ReportBounce keeps errors of b.Worker, which is empty if that is no longer deployed.
	ReportBounce(ctx context.Context, b email.Bounce)
}

// Bounces stands between Workers and the mail servers. As an email.Relay, it signs the envelope
// sender of each forward, and with an Address that of every message. As Workers, it takes the mail
// for all signed addresses, whichever process has made them, and before any Worker's address.
type Bounces struct {
	Address string      // of --email-bounces, or ""
	Relay   email.Relay // nil: none
	Domains email.Domains
	Cluster Cluster

	key     atomic.Pointer[bounce.Key] // it never changes once it exists
	repeats repeats
}

// Send implements email.Relay.
func (b *Bounces) Send(ctx context.Context, m email.Message) error {
	isSigned := b.Address != "" || m.ReturnTo != "" && b.Cluster.IsUpgraded()
	if !isSigned || m.From == "" {
		return b.Relay.Send(ctx, m)
	}

	key, err := b.loadKey(ctx, true)
	if err != nil {
		return fmt.Errorf("cannot sign the envelope sender: %w", err)
	}
	if bounce.LooksSigned(m.ReturnTo) && b.Domains.Has(m.ReturnTo) { // addresses never nest
		m.ReturnTo = ""
	}
	base := cmp.Or(b.Address, bounce.Base(m.From, m.ReturnTo))
	m.From = key.Sign(base, m.Worker, m.ReturnTo, time.Now())
	return b.Relay.Send(ctx, m)
}

// loadKey returns an empty key if the cluster has none, unless create is set.
func (b *Bounces) loadKey(ctx context.Context, create bool) (bounce.Key, error) {
	if key := b.key.Load(); key != nil {
		return *key, nil
	}

	ctx, cancel := context.WithTimeout(ctx, keyTime)
	defer cancel()
	var fresh []byte
	if create {
		fresh = []byte(rand.Text())
	}
	key, err := b.Cluster.LoadBounceKey(ctx, fresh)
	if err == nil && len(key) > 0 {
		b.key.Store(new(bounce.Key(key)))
	}
	return key, err
}

// A signed is an address that this cluster has signed.
type signed struct {
	bounce.Origin
	key bounce.Key
}

// verify returns nil for an ordinary address, and an *email.Rejection for an invalid one.
func (b *Bounces) verify(ctx context.Context, address string) (*signed, error) {
	isReserved, err := b.isReserved(ctx, address)
	if err != nil {
		return nil, &deferral{noWorkers, err}
	}
	if !bounce.LooksSigned(address) || !b.Domains.Has(address) {
		if isReserved {
			return nil, &email.Rejection{Reason: "no such address"}
		}
		return nil, nil
	}

	key, err := b.loadKey(ctx, false)
	if err != nil {
		return nil, &deferral{"the cluster cannot verify a bounce address",
			fmt.Errorf("cannot verify a bounce address: %w", err)}
	}
	switch origin, err := key.Verify(address, time.Now()); {
	case err == nil:
		return &signed{origin, key}, nil
	case errors.Is(err, bounce.ErrForged) && !isReserved:
		return nil, nil
	default:
		return nil, &email.Rejection{Reason: err.Error()}
	}
}

// isReserved reports whether an address takes only signed bounces. If a Worker has the address of
// the flag, it keeps its other mail, which would otherwise be rejected without anybody noticing.
func (b *Bounces) isReserved(ctx context.Context, address string) (bool, error) {
	if !bounce.IsUnder(address, b.Address) {
		return false, nil
	}
	isListed, err := b.Cluster.ListsEmail(ctx, b.Address)
	return !isListed, err
}

// CheckRecipient implements Workers.
func (b *Bounces) CheckRecipient(ctx context.Context, address string) error {
	to, err := b.verify(ctx, address)
	if err == nil && to == nil {
		_, err = b.Cluster.FindWorker(ctx, address)
	}
	return err
}

// ReceiveEmail implements Workers.
func (b *Bounces) ReceiveEmail(ctx context.Context, m email.Incoming) error {
	if to, err := b.verify(ctx, m.To); err != nil {
		return err
	} else if to != nil {
		return b.takeBounce(ctx, m, to)
	}

	// The signed sender of another Worker's message would take no reply, and a further forward
	// would nest it.
	if from, err := b.verify(ctx, m.From); from != nil {
		m.From = cmp.Or(from.ReturnTo, bounce.Author(open(m)), m.From)
	} else if err != nil && !isRejection(err) {
		return err
	}

	if bounce.IsDaemon(m.From) && b.screenBounce(ctx, m) {
		return nil
	}
	return b.Cluster.RunHandler(ctx, m)
}

// screenBounce looks at a daemon's message on its way to a handler. If that is the bounce of a
// forward, it keeps an error. It reports whether a kept error replaces the handler, to end a loop.
func (b *Bounces) screenBounce(ctx context.Context, m email.Incoming) (isTaken bool) {
	r := bounce.Read(m.From, open(m))
	if r.Kind != bounce.Failure {
		return false
	}
	worker, err := b.Cluster.FindWorker(ctx, m.To)
	if err != nil { // RunHandler fails too
		return false
	}

	// A report that also names other recipients has news for the handler.
	report := newBounce(r)
	report.Worker = worker
	report.IsWithheld = true
	for _, f := range r.Failed {
		if !b.repeats.add(worker, f.Recipient, time.Now()) {
			report.IsWithheld = false
		}
	}

	destination, isForward := findForward(r, m.To)
	if isForward {
		report.Failed[0].Recipient = cmp.Or(r.Failed[0].Recipient, destination)
		report.Loss = "its envelope sender has no valid signature"
	}
	if isForward || report.IsWithheld {
		b.Cluster.ReportBounce(ctx, report)
	}
	return report.IsWithheld
}

func newBounce(r bounce.Report) email.Bounce {
	b := email.Bounce{ID: r.ID, MessageID: r.MessageID()}
	for _, f := range r.Failed {
		b.Failed = append(b.Failed, email.Failure(f))
	}
	return b
}

// findForward recognizes the bounce of a forward without a valid signature: the forward left before
// the upgrade had finished, or from a cluster with another key, as before an import. Such a bounce
// proves nothing, so nothing is sent because of it.
func findForward(r bounce.Report, to string) (destination string, isForward bool) {
	for _, hop := range r.Hops() {
		if strings.EqualFold(hop.Receiver, to) || bounce.IsUnder(to, bounce.Base(hop.Receiver, "")) {
			return hop.Destination, true
		}
	}
	return "", bounce.NamesSender(to) // some servers return no header
}

// takeBounce handles a message for a signed address. It fails while a notice may still be sent, so
// that the mail server keeps the bounce.
func (b *Bounces) takeBounce(ctx context.Context, m email.Incoming, to *signed) error {
	r := bounce.Read(m.From, open(m))
	switch r.Kind {
	case bounce.Ordinary:
		return &email.Rejection{Reason: "this address takes only bounces; write to the address " +
			"in the message's From"}
	case bounce.Automatic:
		return nil
	}

	workers, err := b.Cluster.ListWorkers(ctx)
	if err != nil {
		return &deferral{noWorkers, err}
	}
	report := newBounce(r)
	for _, worker := range workers {
		if to.key.IsFrom(to.Origin, worker) {
			report.Worker = worker
		}
	}

	if to.ReturnTo != "" {
		notice := r.Notice(m.To, to.ReturnTo, rand.Text(), time.Now())
		if report.Loss, err = b.sendNotice(ctx, to.ReturnTo, notice); err != nil {
			return err
		}
		report.IsReturned = report.Loss == ""
	} else if len(r.Hops()) > 0 {
		report.Loss = "the bounce address could not hold its sender"
	}
	b.Cluster.ReportBounce(ctx, report)
	return nil
}

// sendNotice returns why the notice can never be sent, or else a temporary error, or neither.
func (b *Bounces) sendNotice(ctx context.Context, to string, notice []byte) (loss string, _ error) {
	if b.Relay == nil { // the mail server tries again, perhaps at another process
		return "", &deferral{"the server has no relay to return the bounce", errors.New(
			"cannot return a bounce: this process has no relay; start it with --email-relay")}
	}
	if b.Address != "" && b.Domains.Has(to) { // the flag keeps all bounces from handlers
		if _, err := b.Cluster.FindWorker(ctx, to); err == nil {
			return "its sender is the address of a Worker", nil
		} else if !isRejection(err) {
			return "", &deferral{noWorkers, err}
		}
	}

	err := b.Relay.Send(ctx, email.Message{To: []string{to}, Raw: notice})
	if e, ok := errors.AsType[*email.Error](err); ok && e.Code != "E_INTERNAL_SERVER_ERROR" {
		return "the relay has not accepted the notice to its sender", nil
	} else if err != nil {
		return "", &deferral{"the relay has not taken the notice of the bounce",
			fmt.Errorf("cannot return a bounce: %w", err)}
	}
	return "", nil
}

func open(m email.Incoming) io.Reader { return io.NewSectionReader(m.Raw, 0, m.Size) }

func isRejection(err error) bool {
	_, ok := errors.AsType[*email.Rejection](err)
	return ok
}
