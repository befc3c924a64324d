package mirror

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/parts"
	"github.com/ringfence/ringfence/actor/host/post"
	"github.com/ringfence/ringfence/store/shard"
)

// noteSenders notes whose rows in _messages a change of an object concerns.
func (r *round) noteSenders(id actor.ID, t touch) error {
	if t&touchMessages != 0 {
		r.senders[id] = struct{}{}
	}
	if t&touchReceipts == 0 {
		return nil
	}

	rows, err := r.file.queryRows(`SELECT sender FROM _mirror_lines WHERE receiver = ?`, id.String())
	for _, row := range rows {
		class, key, _ := strings.Cut(asText(row[0]), "/")
		r.senders[actor.ID{Class: class, Key: key}] = struct{}{}
	}
	return err
}

// copyMessages replaces the rows of a sender's messages.
//
// A message stays stored until its sender hears of the receipt. If it were listed until then, a
// sum would count a transfer both in flight and at its receiver.
func (r *round) copyMessages(from actor.ID) (err error) {
	sender := from.String()
	if err := errors.Join(r.file.exec(`DELETE FROM _messages WHERE sender = ?`, sender),
		r.file.exec(`DELETE FROM _mirror_lines WHERE sender = ?`, sender)); err != nil {
		return err
	}
	if isCopy, err := r.state.isHeldCopy(from); isCopy || err != nil {
		return err
	}

	unreadable := post.Each(r.state, from, post.Number{}, func(m *post.Waiting) bool {
		err = r.addStoredMessage(sender, m)
		return err == nil
	})
	if err = cmp.Or(err, unreadable); err == nil {
		err = r.addUnfoldedMessages(from)
	}
	if err != nil {
		return fmt.Errorf("cannot copy the messages of %v: %w", from, err)
	}
	return nil
}

func (r *round) addStoredMessage(sender string, m *post.Waiting) error {
	err := r.file.exec(`INSERT OR IGNORE INTO _mirror_lines VALUES (?, ?)`, m.To.String(), sender)
	if err != nil {
		return err
	}

	receipts := post.Book{Getter: r.state, Key: post.ReceiptsKey(m.To, m.Origin)}
	if hasRun, err := receipts.Has(m.Number.Seq); hasRun || err != nil {
		return err
	}
	return r.addMessage(sender, &m.Message)
}

// addUnfoldedMessages adds those that are still in the parts of a large event. None has left.
func (r *round) addUnfoldedMessages(from actor.ID) error {
	record, _, err := r.state.Get(shard.ImportKey(from.Class, from.Key))
	stage, ok := parts.Committed(from, string(record))
	if !ok {
		return err
	}

	for next := parts.MessageKey(from, 0); ; {
		ws, err := stage.ReadMessages(r.state, next)
		if ws == nil || err != nil {
			return err
		}
		for _, w := range ws {
			m, err := post.DecodeMessage(w.Value)
			if err != nil {
				return err
			}
			if err := r.addMessage(from.String(), &m); err != nil {
				return err
			}
		}
		next = parts.After(ws)
	}
}

func (r *round) addMessage(sender string, m *post.Message) error {
	var argument any
	if len(m.Arg) > 0 {
		argument = formatJSON(m.Arg)
	}
	return r.insert(`INSERT INTO _messages (sender, receiver, method, argument) VALUES (?, ?, ?, ?)`,
		sender, m.To.String(), m.Method, argument)
}
