package wranglerapi

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/actor/workers/stores/d1"
	"github.com/ringfence/ringfence/ring/util/sleep"
	"github.com/ringfence/ringfence/transport/saved"
)

const (
	importPrefix   = "imports/" // the names after it sort by age
	maxImports     = 4          // on a node at once
	keptImports    = 256        // states in the vault
	importTime     = time.Hour
	importLookTime = 100 * time.Millisecond
	// A job writes its state after each importBeat. After importSilence it counts as gone.
	importBeat    = 5 * time.Second
	importSilence = 30 * time.Second
	maxImportText = 2000 // characters of an error or a warning
	maxWarnings   = 10
)

// The phases of an import. Each step is a swap, so a file runs at most once.
const (
	importUploaded = "uploaded"
	importOrdered  = "ordered" // by ingest
	importRunning  = "running"
	importEnded    = "ended"
)

// importState is what the vault has of an import.
type importState struct {
	Token    string `json:"token"` // its ID
	Database string `json:"database"`
	Phase    string `json:"phase"`

	Error      string   `json:"error,omitempty"`
	Warnings   []string `json:"warnings,omitempty"`
	Statements int      `json:"statements,omitempty"`
	Millis     int64    `json:"ms,omitempty"`
	Size       int64    `json:"size,omitempty"`

	version uint64
	written time.Time
}

// readImport returns nil for an unknown import.
func (s *Server) readImport(ctx context.Context, name string) (*importState, error) {
	e, err := s.Vault.Get(ctx, importPrefix+name)
	if err == nil && e == nil {
		e, err = s.Vault.GetLatest(ctx, importPrefix+name)
	}
	if err != nil || e == nil {
		return nil, err
	}
	state := &importState{version: e.Version, written: time.UnixMilli(e.Written)}
	return state, json.Unmarshal(e.Value, state)
}

// swapImport writes a state unless another has been written since it was read.
func (s *Server) swapImport(ctx context.Context, name string, state *importState) (bool, error) {
	value, _ := json.Marshal(state) // it has only strings and numbers
	_, swapped, err := s.Vault.Swap(ctx, importPrefix+name, state.version, value)
	return swapped, err
}

func (s *Server) writeImport(ctx context.Context, name string, state *importState) error {
	value, _ := json.Marshal(state) // it has only strings and numbers
	return s.Vault.Put(ctx, importPrefix+name, value)
}

// imports bounds the jobs of a node.
type imports struct {
	room *semaphore.Weighted
	ctx  context.Context // of all jobs
	stop context.CancelFunc
}

func newImports() *imports {
	ctx, stop := context.WithCancel(context.Background())
	return &imports{semaphore.NewWeighted(maxImports), ctx, stop}
}

// close ends the jobs, and gives them a moment to record that.
func (im *imports) close() {
	im.stop()
	ctx, cancel := context.WithTimeout(context.Background(), importBeat)
	defer cancel()
	if im.room.Acquire(ctx, maxImports) == nil {
		im.room.Release(maxImports)
	}
}

// importJob is an import on the node that has its file. It holds a place in imports.room.
type importJob struct {
	importOrder
	s             *Server
	token, secret string
	file          *os.File
	size          int64
}

func (j *importJob) release() {
	if j.file != nil {
		j.file.Close()
		_ = os.Remove(j.file.Name()) // except on Windows, it is gone already
	}
	j.s.imports.room.Release(1)
}

func (j *importJob) newState(phase string) *importState {
	return &importState{Token: j.token, Database: j.Database, Phase: phase}
}

// announce writes the first state, and deletes the oldest ones of other imports.
func (j *importJob) announce(ctx context.Context) error {
	keys, err := j.s.Vault.List(ctx, importPrefix)
	if err != nil {
		return err
	}
	for _, key := range keys[:max(0, len(keys)+1-keptImports)] {
		if err := j.s.Vault.Put(ctx, key, nil); err != nil {
			return err
		}
	}

	isFirst, err := j.s.swapImport(ctx, j.Name, j.newState(importUploaded))
	if err == nil && !isFirst {
		return errors.New("cannot take the file: it is uploaded already; run the command again")
	}
	return err
}

// run waits for the order to ingest, runs the file, and records the result.
func (j *importJob) run() {
	defer j.release()
	ctx, cancel := context.WithTimeout(j.s.imports.ctx, importTime)
	defer cancel()
	if !j.awaitOrder(ctx) {
		return
	}

	beating, stopBeats := context.WithCancel(ctx)
	var beats sync.WaitGroup
	beats.Go(func() { j.beat(beating) })
	result := j.newState(importEnded)
	if err := j.execute(ctx, result); err != nil {
		err = convertSQLError(err)
		if ctx.Err() != nil { // the commit may have been on its way
			err = explainUnknownImport(errors.New("its node stops, or it has run out of time"))
		}
		result.Error = fmt.Sprintf("%.*s", maxImportText, err)
	}
	stopBeats()
	beats.Wait()

	ctx, cancel = context.WithTimeout(context.WithoutCancel(ctx), importSilence)
	defer cancel()
	if err := j.s.writeImport(ctx, j.Name, result); err != nil {
		j.s.Logger.Warn("cannot record the end of an import", "database", j.Database,
			"result", cmp.Or(result.Error, "the file has run"), "error", err)
	}
}

// awaitOrder reports whether the job may run its file.
func (j *importJob) awaitOrder(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, importSilence)
	defer cancel()

	for sleep.For(ctx, importLookTime) == nil {
		state, err := j.s.readImport(ctx, j.Name)
		if err != nil || state == nil || state.Phase != importOrdered {
			continue
		}
		state.Phase = importRunning
		if swapped, _ := j.s.swapImport(ctx, j.Name, state); swapped {
			return true
		}
	}
	return false
}

// beat shows that the job lives. It swaps, so that a late beat cannot overwrite the result.
func (j *importJob) beat(ctx context.Context) {
	for sleep.For(ctx, importBeat) == nil {
		state, err := j.s.readImport(ctx, j.Name)
		if err == nil && state != nil && state.Phase == importRunning {
			_, _ = j.s.swapImport(ctx, j.Name, state) // the next beat tries again
		}
	}
}

// execute runs the file as one transaction, with the rights of the token.
func (j *importJob) execute(ctx context.Context, result *importState) error {
	cl, release, err := j.s.clients.acquire(ctx, j.token, j.secret)
	if err != nil {
		return err
	}
	defer release()

	db := cl.Object(binding.ClassD1, j.Database)
	began := time.Now()
	ran, err := d1.RunFile(ctx, db, d1.File{MigrationsTable: "d1_migrations",
		Open: func() (io.ReadCloser, error) {
			return io.NopCloser(saved.NewReader(io.NewSectionReader(j.file, 0, j.size))), nil
		},
		Warn: func(text string) {
			if len(result.Warnings) < maxWarnings {
				result.Warnings = append(result.Warnings,
					fmt.Sprintf("Warning: %.*s", maxImportText, text))
			}
		}})
	if err != nil {
		return err
	}

	result.Statements = ran.Statements
	result.Millis = time.Since(began).Milliseconds()
	if after, err := d1.RunText(ctx, db, "SELECT 1"); err == nil { // the file has run anyway
		result.Size = after[0].Size
	}
	return nil
}
