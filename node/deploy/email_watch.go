package deploy

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/email"
	"github.com/ringfence/ringfence/node/deploy/plan"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/shard"
)

// An address that no process takes mail for is a problem only if the cluster has taken mail for its
// domain. A project may have the key addresses for Cloudflare alone.

// keyEmailDomains is the key of the table's object that records those domains, sorted. It is no
// part of the table: decodeTable skips it, and a change of it ends no announcement.
const keyEmailDomains = "email-domains"

const (
	unservedTime = 30 * time.Second // longer than a restart or a failover
	recordTime   = pollTime / 2     // a poll waits no longer for the record
	ownerGap     = 10 * pollTime    // without a poll of its own, a node no longer owns the table
)

// watchEmail compares the addresses with the processes that take mail. The table's owner calls it
// at its own poll, if its Follower has the newest table. The next poll makes up for an error.
func (s *Service) watchEmail(ctx context.Context, at ring.ShardID) {
	if s.follower == nil {
		return
	}
	v := s.follower.view.Load()
	recorded, err := s.readEmailDomains(at)
	if v == nil || err != nil {
		return
	}

	served := s.reports.emailDomains()
	s.email.note(v.recipients, recorded, served)
	if next := domainsToRecord(v.recipients, recorded, served); !slices.Equal(next, recorded) {
		ctx, cancel := context.WithTimeout(ctx, recordTime)
		defer cancel()
		_ = s.visit(ctx, at, TableID, func(ctx context.Context, o any) error {
			return o.(*tableObject).storage.Put(ctx, keyEmailDomains, next)
		})
	}
}

func (s *Service) readEmailDomains(at ring.ShardID) (domains []string, _ error) {
	err := s.read(at, func(r shard.Reader) error {
		b, err := value(r, TableID, keyEmailDomains)
		if err != nil || b == nil {
			return err
		}
		return actor.Unmarshal(b, &domains)
	})
	return domains, err
}

// domainsToRecord forgets a domain with its last address. Otherwise whoever has turned email off
// could never again deploy a file with the key addresses.
func domainsToRecord(addresses plan.EmailRouter, recorded, served []string) []string {
	all := slices.Concat(recorded, served)
	slices.Sort(all)
	return slices.DeleteFunc(slices.Compact(all), func(domain string) bool {
		for address := range addresses {
			if servesAddress(email.Domains{domain}, address) {
				return false
			}
		}
		return true
	})
}

// emailWatch tells addresses that have lost their LMTP port from those whose port restarts. Only
// the table's owner hears of the ports, so a new owner waits anew. The zero value is ready.
type emailWatch struct {
	mu    sync.Mutex
	noted time.Time
	since map[string]time.Time // by unserved address
}

func (w *emailWatch) note(addresses plan.EmailRouter, recorded, served []string) {
	w.mu.Lock()
	defer w.mu.Unlock()

	before := w.since
	if time.Since(w.noted) > ownerGap {
		before = nil
	}
	w.noted = time.Now()
	w.since = map[string]time.Time{}

	for address := range addresses {
		if !servesAddress(recorded, address) || servesAddress(served, address) {
			continue
		}
		w.since[address] = cmp.Or(before[address], w.noted)
	}
}

// unserved returns those of the addresses that have lacked a port for unservedTime, sorted.
func (w *emailWatch) unserved(addresses plan.EmailRouter) (all []ops.UnservedEmail) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if time.Since(w.noted) > ownerGap {
		return nil
	}

	byWorker := map[string][]string{}
	for address, since := range w.since {
		if worker := addresses[address]; worker != "" && w.noted.Sub(since) >= unservedTime {
			byWorker[worker] = append(byWorker[worker], address)
		}
	}
	for _, worker := range slices.Sorted(maps.Keys(byWorker)) {
		slices.Sort(byWorker[worker])
		all = append(all, ops.UnservedEmail{Worker: worker, Addresses: byWorker[worker]})
	}
	return all
}
