package backup

import (
	"context"
	"errors"
	"time"

	"github.com/ringfence/ringfence/node/internal/backup/moment"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/store/backup"
	"github.com/ringfence/ringfence/store/replica"
)

// The most that one response is made from, unless one entry or one key is larger.
const (
	logBytes  = 4 << 20
	pageBytes = 1 << 20
)

// Requests returns the handlers of the backup's requests, by name.
func (b *Service) Requests() map[string]func(context.Context, []byte) ([]byte, error) {
	return b.requests
}

func (b *Service) allRequests() map[string]handler {
	return map[string]handler{
		requestMoment:     b.answerMoment,
		requestFullMoment: handle(b, b.answerFullMoment),
		requestFull:       handle(b, b.answerNow),
		requestNow:        handle(b, b.answerNow),
		requestStop:       handle(b, b.answerStop),
		requestLook:       handle(b, b.answerLook),
		requestMark:       handle(b, answerMark),
		requestLift:       handle(b, b.answerLift),
		requestLog:        handle(b, b.answerLog),
		requestPage:       handle(b, b.answerPage),
		requestReplaced:   handle(b, b.answerReplaced),
	}
}

func (b *Service) answerLook(ctx context.Context, g Groups, n notice) (owned, error) {
	b.mu.Lock()
	current, cluster := n.Token >= b.token, b.cluster
	if current {
		b.token, b.file = n.Token, n.File
		b.ended = n.Ended
	}
	b.mu.Unlock()
	if current && n.Encrypted != nil && cluster.NoteEncrypted != nil {
		_ = cluster.NoteEncrypted(*n.Encrypted) // the next look tries again
	}
	// The files of a writer that was replaced are no part of the chain, so they free no log.
	if current && n.Stored != nil {
		g.KeepLogs(n.Stored)
	}
	if current && n.Newest != "" {
		b.restorable(n.Newest, time.Now().Add(-time.Duration(n.Age)*time.Millisecond))
	}
	o, err := encodeOwned(g.Positions(ctx))
	o.Facts = b.ownFacts()
	if cluster != nil {
		o.Facts.Origin = cluster.Origin
	}
	return o, err
}

func answerMark(ctx context.Context, g Groups, r round) (owned, error) {
	id := replica.Round{Token: r.Token, Number: r.Number}
	return encodeOwned(g.Mark(ctx, id, limitHold(r.Hold, g.HoldLimit())))
}

func encodeOwned(all moment.Answer, err error) (owned, error) {
	o := owned{Now: time.Now().UnixMicro()}
	for s, p := range all {
		o.Positions = append(o.Positions, encodePosition(s, p))
	}
	return o, err
}

func (b *Service) answerLift(ctx context.Context, g Groups, r round) (lifted, error) {
	confirmed, held, err := g.Lift(ctx, replica.Round{Token: r.Token, Number: r.Number})
	b.update(func(st *ops.BackupStatus) { st.HoldSeconds = held.Seconds() })
	return lifted{confirmed, held.Microseconds()}, err
}

func (b *Service) answerLog(ctx context.Context, g Groups, q logRequest) (a logResponse, _ error) {
	from, err := q.From.decode()
	if err != nil {
		return a, err
	}
	ws, reached, err := g.ReadLog(ctx, q.From.Shard, from, q.To, logBytes)
	a.Behind, a.Truncated = errors.Is(err, replica.ErrBehind), errors.Is(err, replica.ErrTruncated)
	if a.Behind || a.Truncated {
		return a, nil
	}
	if err == nil {
		a.Reached = encodePosition(q.From.Shard, reached)
		a.Packed, err = b.packer.Pack(ws)
	}
	return a, err
}

func (b *Service) answerPage(ctx context.Context, g Groups, q pageRequest) (backup.Page, error) {
	ws, index, more, err := g.ReadPage(ctx, q.Shard, q.After, q.AtLeast, pageBytes)
	p := backup.Page{Index: index, More: more}
	if err == nil && len(ws) > 0 {
		p.First, p.Last = ws[0].Key, ws[len(ws)-1].Key
		p.Packed, err = b.packer.Pack(ws)
	}
	return p, err
}
