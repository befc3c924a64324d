package cmd

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/transport"
)

func (a *app) importCommand() *cobra.Command {
	var f clientFlags
	var asJSON bool
	c := &cobra.Command{
		Use:   "import FILE",
		Short: "Store the objects of an export; they must have nothing stored yet",
		Long: `Store the objects of an export again, with their alarms and the idempotency keys
that they remember. - reads from standard input. The cluster may have another number of nodes and
shards than the one that was exported.

An object that has something stored is refused, and ends the command. What was stored before
stays. Call no object before it is stored: one with more than 2 MiB is stored in parts.`,
		Example: fmt.Sprintf("  %s import backup.jsonl", a.name),
		Args:    exactly(1),
	}
	f.addForEach(c)
	c.Flags().BoolVar(&asJSON, "json", false, "print JSON")
	c.RunE = func(c *cobra.Command, args []string) error {
		in := c.InOrStdin()
		if args[0] != "-" {
			file, err := os.Open(args[0])
			if err != nil {
				return err
			}
			defer file.Close()
			in = file
		}
		cl, err := f.asker(c)
		if err != nil {
			return err
		}
		defer cl.Close()
		n, err := a.importFrom(c.Context(), cl, in)
		if err != nil {
			return fmt.Errorf("%w; %s stored", err, plural(int(n), "object"))
		}
		if asJSON {
			return writeJSON(a.out, map[string]int64{"objects": n})
		}
		_, err = fmt.Fprintf(a.out, "%s stored\n", plural(int(n), "object"))
		return err
	}
	return c
}

// Limits on the lines in flight. A large line takes several slots, which bounds the memory of this
// command and of the nodes.
const (
	importLines = 64
	importSize  = 256 << 10 // bytes per slot
)

func (a *app) importFrom(ctx context.Context, cl *asker, in io.Reader) (int64, error) {
	// A failure stops only the reading. Requests in flight finish, so that the count is right.
	reading, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	var stored atomic.Int64
	var wg sync.WaitGroup
	var busy sync.Map // by object: closed when its line is stored
	room := make(chan struct{}, importLines)
	err := a.readExport(reading, in, func(l importLine) {
		// The lines of one object are stored in order: a part needs the part before it, and of two
		// copies of an object, the second must be refused.
		if before, ok := busy.Load(l.Object); ok {
			<-before.(chan struct{})
		}
		size := min(1+len(l.body)/importSize, importLines)
		for range size { // cannot deadlock: no other goroutine takes slots
			room <- struct{}{}
		}
		done := make(chan struct{})
		busy.Store(l.Object, done)
		wg.Go(func() {
			defer func() {
				for range size {
					<-room
				}
			}()
			defer close(done)
			defer busy.Delete(l.Object)
			if reading.Err() != nil {
				return
			}
			if err := cl.ask(ctx, "import", l.body, &struct{}{}); err != nil {
				fail(fmt.Errorf("line %d: %w", l.number, err))
			} else if !l.Part {
				stored.Add(1)
			}
		})
	}, &stored)
	wg.Wait()
	if cause := context.Cause(reading); cause != nil {
		err = cause
	}
	return stored.Load(), err
}

// readExport calls give for each line. A line may be no longer than a node's largest response.
func (a *app) readExport(ctx context.Context, in io.Reader, give func(importLine),
	stored *atomic.Int64) error {
	r := bufio.NewScanner(in)
	r.Buffer(make([]byte, 0, 64<<10), transport.MaxCallBody)
	last := time.Now()
	parts := importParts{give: give}
	for n := 1; r.Scan() && ctx.Err() == nil; n++ {
		text := bytes.TrimSpace(r.Bytes())
		if len(text) == 0 {
			continue
		}
		l := importLine{number: n, body: bytes.Clone(text)}
		err := errors.New("want an object in { }")
		if text[0] == '{' {
			err = json.Unmarshal(text, &l)
		}
		if err == nil {
			_, err = actor.ParseID(l.Object)
		}
		if err != nil {
			return fmt.Errorf("line %d is not one of an export: %w", n, err)
		}
		if err := parts.add(l); err != nil {
			return err
		}
		if time.Since(last) >= progressPause {
			last = time.Now()
			fmt.Fprintf(a.err, "stored %d objects\n", stored.Load())
		}
	}
	if errors.Is(r.Err(), bufio.ErrTooLong) {
		return fmt.Errorf("a line has more than %d MiB: it is not one of an export",
			transport.MaxCallBody>>20)
	}
	return cmp.Or(r.Err(), parts.end())
}
