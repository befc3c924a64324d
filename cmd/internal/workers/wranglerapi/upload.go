package wranglerapi

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"mime"
	"mime/multipart"
	"slices"
	"strings"
	"time"

	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/cmd/workers/wrangler"
	"github.com/ringfence/ringfence/node/deploy"
	"github.com/ringfence/ringfence/node/deploy/plan"
)

// upload is a version as Wrangler sends it. It has no triggers and no routes, and its assets are
// in Assets.Stored.
type upload struct {
	*deploy.Upload
	Message, Tag string // its annotations
	// OldTag is the last migration that Wrangler believes applied. Upload.Migrations has an empty
	// entry for it, and then the pending ones up to NewTag. Without any, both are empty.
	OldTag, NewTag string
	Secrets        map[string]string // to set beside those that the Worker has
	Warnings       []string
	LoadTime       time.Duration

	skipped []binding.Binding // see wrangler.Outline
}

// maxMetadata leaves room for the most variables, bindings and redirects.
const maxMetadata = 2 << 20

// readUpload reads the body of a new version, and refuses what `ringfence deploy` refuses before it
// asks the cluster. It changes nothing.
func (s *Server) readUpload(q *request) (*upload, error) {
	f, err := s.readForm(q)
	if err != nil {
		return nil, err
	}
	u, err := s.convertForm(q, f)
	if err != nil {
		return nil, fmt.Errorf("cannot deploy %s: %w", q.worker, err)
	}
	return u, nil
}

func (s *Server) readForm(q *request) (*wrangler.Form, error) {
	f := &wrangler.Form{Worker: q.worker, Modules: map[string]wrangler.Module{}}
	return f, s.intake.readParts(q, func(part *multipart.Part, content []byte) error {
		switch {
		case part.FormName() != "metadata":
			// A module of no known type is refused if the code imports it.
			kind, _, _ := mime.ParseMediaType(part.Header.Get("Content-Type"))
			f.Modules[part.FormName()] = wrangler.Module{Type: kind, Content: content}
			return nil
		case len(content) > maxMetadata:
			return fmt.Errorf("its settings have over %d MiB", maxMetadata>>20)
		}
		return json.Unmarshal(content, &f.Metadata)
	})
}

func (s *Server) convertForm(q *request, f *wrangler.Form) (*upload, error) {
	table, _, err := deploy.List(q.Context(), q.client)
	if err != nil {
		return nil, err
	}
	if table = cmp.Or(table, new(plan.Table)); table.FindEngine(q.worker) == program.V8 {
		f.Engine = program.V8
	}
	f.FindPrevious = func() (*deploy.Upload, error) {
		w := cmp.Or(table.Workers[q.worker], new(plan.Worker))
		if v := w.Version(cmp.Or(w.Split.Next, w.Split.Stable)); v != nil {
			return deploy.DownloadCode(q.Context(), s.Node, q.worker, v)
		}
		return nil, nil
	}
	var guesses []string
	f.Deployed = table
	f.NameDatabase = func(bindingName, id string) (string, error) {
		name, warning, err := s.nameDatabase(q, table, bindingName, id)
		if warning != "" {
			guesses = append(guesses, warning)
		}
		return name, err
	}
	u, err := s.bundleForm(q, f)
	if err != nil {
		return nil, err
	}
	// The node looks, because a deployer may not. The refusal of a binding would tell it as much.
	skipped := deploy.DescribeSkipped(q.Context(), s.Node, u.skipped)
	u.Warnings = slices.Concat(u.Warnings, guesses, skipped,
		deploy.DescribeSharing(table, q.worker, u.External))

	m := &f.Metadata
	u.Message, u.Tag = m.Annotations["workers/message"], m.Annotations["workers/tag"]
	if m.Migrations != nil {
		u.OldTag, u.NewTag = m.Migrations.OldTag, m.Migrations.NewTag
	}
	if m.Assets != nil {
		if u.Assets.Stored, err = s.findAssets(q, m.Assets.JWT); err != nil {
			return nil, err
		}
	}
	return u, u.Check()
}

func (s *Server) bundleForm(q *request, f *wrangler.Form) (*upload, error) {
	if err := q.awaitRoom(s.intake.bundler, 1); err != nil {
		return nil, err
	}
	defer s.intake.bundler.Release(1)
	p, bundled, secrets, err := wrangler.ReadForm(q.Context(), f)
	if err == nil {
		err = checkLacks(p)
	}
	if err != nil {
		return nil, err
	}
	u := &upload{Upload: bundled, Secrets: secrets, Warnings: p.Warnings, skipped: p.Skipped}
	// The cluster has not yet checked the sender's right to use V8. Its members check such code's
	// classes, and they also report an error of loading: they have the secrets.
	if u.Engine == f.Engine {
		began := time.Now()
		if exports, err := s.Load(q.Context(), u.Upload); err == nil {
			u.Exports = exports
		}
		u.LoadTime = time.Since(began)
		u.Warnings = append(u.Warnings, s.warnOfUnsupported(q.Context(), f, u.Upload)...)
	}
	u.Warnings = append(u.Warnings, binding.WarnOfLacks(wrangler.UncalledHandlers(u.Exports))...)
	return u, nil
}

func checkLacks(p *wrangler.Project) error {
	err := binding.CheckLacks(p.Lacks, "run `ringfence deploy --allow-missing`")
	if err == nil {
		return nil
	}
	// A warning has the cause if a binding is missing for a bad setting.
	return errors.New(strings.Join(append([]string{err.Error()}, p.Warnings...), "\n"))
}
