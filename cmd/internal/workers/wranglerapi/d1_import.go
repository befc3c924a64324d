package wranglerapi

import (
	"cmp"
	"crypto/md5"
	"crypto/rand"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"time"

	"github.com/ringfence/ringfence/actor/sqlite/resources"
	"github.com/ringfence/ringfence/actor/workers/stores/d1"
	"github.com/ringfence/ringfence/node/access"
	"github.com/ringfence/ringfence/ring/util/sleep"
)

// An import is the protocol of `d1 execute --file`: init, the upload of the file, ingest, and polls
// until the end. Each may reach another node. The one that gets the file keeps it and runs it, and
// the others reach that node through an importState in the vault.
const (
	purposeImport    = "import"
	maxImport        = 1 << 30 // bytes of a file
	importTicketTime = 10 * time.Minute
	importPollTime   = 5 * time.Second // Wrangler polls again without a pause
)

// importOrder is the data of an upload's ticket.
type importOrder struct {
	Name, Database, ETag string
}

func (s *Server) listImportRoutes() []route {
	return []route{
		{pattern: "POST " + database + "/import", right: access.Deploy, answer: s.postImport},
		{pattern: "PUT " + root + "/imports/{ticket}", right: access.Deploy,
			purpose: purposeImport, answer: s.putImport},
	}
}

func (s *Server) postImport(q *request) (any, error) {
	db, err := s.openDatabase(q)
	if err != nil {
		return nil, err
	}
	var body struct {
		Action, ETag, Filename string
		Bookmark               string `json:"current_bookmark"`
	}
	if err := q.readJSON(&body); err != nil {
		return nil, err
	}

	switch body.Action {
	case "init":
		// A sender who may not use the database learns that before the upload.
		if _, err := d1.RunText(q.Context(), db, "SELECT 1"); err != nil {
			return nil, convertSQLError(err)
		}
		return beginImport(q, db.ID().Key, body.ETag)
	case "ingest", "poll":
		name := cmp.Or(body.Filename, body.Bookmark)
		state, err := s.awaitImport(q, name, db.ID().Key, body.Action == "ingest")
		if err != nil {
			return nil, err
		}
		return state.describe(name), nil
	}
	return nil, fmt.Errorf("cannot import: the action is %.20q; send init, ingest or poll",
		body.Action)
}

func beginImport(q *request, key, etag string) (any, error) {
	if sum, err := hex.DecodeString(etag); err != nil || len(sum) != md5.Size {
		return nil, errors.New("cannot import: the etag is not an MD5 hash; send that of the file")
	}
	now := time.Now()
	name := now.UTC().Format(sessionStamp) + "." + rand.Text() + ".sql"
	order, _ := json.Marshal(importOrder{name, key, strings.ToLower(etag)}) // it has only strings
	ticket, err := q.issueTicket(purposeImport, string(order), now.Add(importTicketTime))

	scheme := "http"
	if q.isSecure() {
		scheme = "https"
	}
	return map[string]any{"success": true, "filename": name,
		"upload_url": scheme + "://" + q.Host + root + "/imports/" + ticket}, err
}

var errLargeImport = refuse(http.StatusRequestEntityTooLarge, codeInvalid, "cannot take the "+
	"file: it has over %d GiB; use `ringfence d1 execute --file`, which has no limit",
	maxImport>>30)

// putImport takes the file. The web port ends a body that arrives too slowly.
func (s *Server) putImport(q *request) (any, error) {
	job := &importJob{s: s, token: q.token.ID, secret: q.secret}
	if err := json.Unmarshal([]byte(q.ticket.Data), &job.importOrder); err != nil {
		return nil, err
	}
	if q.ContentLength > maxImport {
		return nil, errLargeImport
	}
	if err := q.awaitRoom(s.imports.room, 1); err != nil {
		return nil, err
	}

	err := job.receive(http.MaxBytesReader(q.w, q.Body, maxImport))
	if err == nil {
		err = job.announce(q.Context())
	}
	if err != nil {
		job.release()
		return nil, err
	}
	go job.run()

	q.w.Header().Set("ETag", `"`+job.ETag+`"`)
	return nil, nil
}

// receive copies the body to a temporary file.
func (j *importJob) receive(body io.Reader) (err error) {
	if j.file, err = os.CreateTemp("", "ringfence-import-*"); err != nil {
		j.file, err = resources.TempFile() // under a read-only root, the data directory is left
	}
	if err != nil {
		return fmt.Errorf("cannot take the file: %w; give the node a writable TMPDIR, or use "+
			"`ringfence d1 execute --file`", err)
	}
	_ = os.Remove(j.file.Name()) // so that a crash leaves nothing; on Windows, release removes it

	sum := md5.New()
	j.size, err = io.Copy(io.MultiWriter(j.file, sum), body)
	if _, tooLarge := errors.AsType[*http.MaxBytesError](err); tooLarge {
		return errLargeImport
	} else if err != nil {
		return fmt.Errorf("cannot take the file: %w; try again, or use `ringfence d1 execute "+
			"--file`", err)
	}
	if hex.EncodeToString(sum.Sum(nil)) != j.ETag {
		return errors.New("cannot take the file: it has changed since the command began; try again")
	}
	return nil
}

// awaitImport returns the state of an import once it has ended, or after importPollTime.
func (s *Server) awaitImport(q *request, name, key string, starts bool) (*importState, error) {
	ctx := q.Context()
	for began := time.Now(); ; {
		state, err := s.readImport(ctx, name)
		if err != nil {
			return nil, explainUnknownImport(err)
		}
		if state == nil || state.Token != q.token.ID || state.Database != key {
			return nil, fmt.Errorf("cannot find the import %.80q; run the command again", name)
		}

		isSilent := time.Since(state.written) > importSilence
		switch {
		case state.Phase == importEnded:
			return state, nil
		case state.Phase == importUploaded && starts:
			state.Phase = importOrdered
			_, err = s.swapImport(ctx, name, state)
		case isSilent && state.Phase == importRunning:
			state.Phase = importEnded
			state.Error = explainUnknownImport(errors.New("its node does not answer")).Error()
			return state, nil
		case isSilent: // after this swap, a node that was only slow cannot begin
			state.Phase = importEnded
			state.Error = "cannot run the file: the node that has it does not answer; nothing " +
				"has changed, so run the command again"
			_, err = s.swapImport(ctx, name, state)
		case time.Since(began) > importPollTime:
			return state, nil
		default:
			err = sleep.For(ctx, importLookTime)
		}
		if err != nil {
			return nil, explainUnknownImport(err)
		}
	}
}

func explainUnknownImport(cause error) error {
	return refuse(http.StatusBadRequest, codeSQL, "cannot tell whether the file has run: %v; it "+
		"runs whole or not at all, so check the database before you try again", cause)
}

// describe returns the response to ingest and poll.
func (st *importState) describe(name string) map[string]any {
	out := map[string]any{"success": true, "type": "import", "status": "active",
		"at_bookmark": name, "messages": []string{}}
	switch {
	case st.Phase != importEnded:
	case st.Error != "":
		out["success"] = false
		out["status"] = "error"
		out["error"] = st.Error
	default:
		out["status"] = "complete"
		out["messages"] = append([]string{}, st.Warnings...)
		out["result"] = map[string]any{"num_queries": st.Statements, "final_bookmark": name,
			"meta": map[string]any{"duration": st.Millis, "size_after": st.Size}}
	}
	return out
}
