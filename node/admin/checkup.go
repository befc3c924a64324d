package admin

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"sync"
	"time"

	"github.com/ringfence/ringfence/actor/host/tail"
	"github.com/ringfence/ringfence/actor/redact"
	"github.com/ringfence/ringfence/node/admin/internal/request"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/store/replica/pulse"
	"github.com/ringfence/ringfence/transport"
)

const (
	reachTime = time.Second // timeout of a ping
	hotTime   = 5 * time.Minute
	hotCalls  = 10 // refused calls that make an object hot

	// reachLife is how long surveys trust a ping that was answered. Without it, a scrape of each of
	// n nodes would cause n³ pings.
	reachLife = 10 * time.Second
)

func (a *Admin) answerCheckup(ctx context.Context, body []byte) ([]byte, error) {
	if a.members() == nil {
		return nil, request.ErrForming
	}
	var q struct {
		Often bool `json:"often"` // the sender is a node that surveys the cluster
	}
	var trust time.Duration
	if json.Unmarshal(body, &q) == nil && q.Often {
		trust = reachLife
	} else if a.cfg.CheckBackup != nil {
		a.cfg.CheckBackup(ctx)
	}
	return encodeJSON(withAbilities(a.checkup(ctx, trust)))
}

// checkup returns this node's own view. It does not ping members that answered within trust.
func (a *Admin) checkup(ctx context.Context, trust time.Duration) (out ops.Checkup) {
	if a.cfg.CheckWeb != nil { // beside the pings: a survey has no time for both in turn
		web := make(chan *ops.WebStatus, 1)
		go func() { web <- a.cfg.CheckWeb(ctx) }()
		defer func() { out.Web = <-web }()
	}

	out = ops.Checkup{
		Hot:          hot(a.cfg.Host.Tail().Kept(time.Now().Add(-hotTime))),
		Certificates: certificates(a.cfg.Certificates).judged(),
		Backup:       a.backup(),
		BackupEnded:  a.endedBackup(),
		BackupUnset:  a.cfg.BackupUnset,
		Insecure:     a.cfg.Insecure,
		Workers:      a.workersStatus(),
		Slow:         listSlowNodes(a.cfg.Groups()),
		ClockIsFar:   a.cfg.ClockIsFar != nil && a.cfg.ClockIsFar(),
		ClockIsWrong: readOwnState(a.cfg.Groups())&pulse.WrongClock != 0,
		CutOff:       readOwnState(a.cfg.Groups())&pulse.CutOff != 0,
		Usage:        a.readUsage(),
	}
	out.WorkersUnserved = a.cfg.Workers != nil && a.cfg.Workers.Unserved()
	if w := out.Workers; w != nil {
		w.NoToken = a.cfg.HTTPAddr != "" && a.token() == "" && a.cfg.Origins.AnyUser
	}
	if a.cfg.Files != nil {
		out.Files = a.cfg.Files()
	}
	if a.cfg.Notices != nil {
		out.Notices = a.cfg.Notices()
	}
	if a.cfg.Queues != nil {
		a.cfg.Queues().addTo(&out)
	}
	if a.cfg.DelayedMoves != nil {
		out.DelayedMoves = a.cfg.DelayedMoves()
	}
	if a.cfg.OtherClusters != nil {
		out.OtherClusters, out.Restored = a.cfg.OtherClusters(), a.cfg.Restored
	}
	out.DueWork = a.dueWork(ctx)
	a.objects.AddToCheckup(&out, a.Owned())
	out.Outcomes = a.outcomes()
	a.checkReplicas(ctx, &out)
	out.Synced = a.listSyncedMethods()
	out.Unreached = a.unreached(ctx, trust)
	out.Uptime, out.Now = max(time.Since(a.began), 1), time.Now().UTC()
	return hideSecrets(a, out)
}

// unreached pings the other members, and returns those that do not answer.
func (a *Admin) unreached(ctx context.Context, trust time.Duration) []string {
	ctx, cancel := context.WithTimeout(ctx, reachTime)
	defer cancel()
	var wg sync.WaitGroup
	var mu sync.Mutex
	out := []string{}
	for _, m := range a.members() {
		if at, ok := a.reached.Load(m.ID); m.ID == a.cfg.Node ||
			ok && time.Since(at.(time.Time)) < trust && a.findWitness(m.ID) == 0 {
			continue
		}
		wg.Go(func() {
			_, err := a.cfg.Peers().Ask(ctx, m.ID, "ping", nil)
			if _, answered := transport.Answer(err); err == nil || answered {
				a.reached.Store(m.ID, time.Now()) // any response shows that it is reachable
				return
			}
			a.reached.Delete(m.ID)
			mu.Lock()
			defer mu.Unlock()
			out = append(out, m.ID.String())
		})
	}
	wg.Wait()
	slices.Sort(out)
	return out
}

// hot returns up to ten hot objects, ordered by refused calls, highest first. Events that the
// host retries are no refused calls: a slow method refuses the repetitions of its own message.
func hot(records []*tail.Record) []ops.Hot {
	refused := map[string]int{}
	for _, r := range records {
		if r.Outcome == tail.Overloaded && !r.Retried {
			refused[r.Class+"/"+r.Key]++
		}
	}
	out := []ops.Hot{}
	for object, n := range refused {
		if n >= hotCalls {
			out = append(out, ops.Hot{Object: object, Refused: n})
		}
	}
	slices.SortFunc(out, func(a, b ops.Hot) int {
		return cmp.Or(cmp.Compare(b.Refused, a.Refused), cmp.Compare(a.Object, b.Object))
	})
	return out[:min(len(out), 10)]
}

// hideSecrets returns this node's part of a report without the secrets of Workers. So what others
// derive from the parts, such as doctor's findings, contains none either.
func hideSecrets[T any](a *Admin, report T) T {
	return redact.Value(a.cfg.Host.Tail().Secrets, "", report)
}
