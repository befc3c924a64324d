package wrangler

import (
	"cmp"
	"encoding/json"
	"fmt"
	"math"
	"os"
	"path"
	"slices"
	"strings"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/binding"
)

// A store or trigger with a bad setting is missing, and not an error of the file. So the
// project still deploys with --allow-missing.

// storeKeys has the keys of each kind's entries, apart from queue settings. Those that choose among
// Cloudflare's copies of a store are ignored.
var storeKeys = map[binding.Kind][]string{
	binding.D1: {"binding", "database_id", "database_name", "migrations_dir", "migrations_table",
		"migrations_pattern", "preview_database_id"},
	binding.KV:       {"binding", "id", "preview_id"},
	binding.R2:       {"binding", "bucket_name", "preview_bucket_name"},
	binding.Queue:    {"binding", "queue"},
	binding.Consumer: {"queue", "type", "dead_letter_queue", "max_concurrency"},
}

// queueSettings has the numbers of producers and consumers, with Cloudflare's ranges.
var queueSettings = []struct {
	kind        binding.Kind
	key         string
	least, most float64
}{
	{binding.Queue, "delivery_delay", 0, 86400},
	{binding.Consumer, "max_batch_size", 1, 100},
	{binding.Consumer, "max_batch_timeout", 0, 60},
	{binding.Consumer, "max_retries", 0, 100},
	{binding.Consumer, "retry_delay", 0, 86400},
}

func (p *Project) readStores(keys *value, names bindingNames) {
	for _, kind := range []binding.Kind{binding.D1, binding.KV, binding.R2} {
		entries := p.listEntries(kind, keys.get(string(kind)), "binding", names)
		var siblings []string
		for _, v := range entries {
			siblings = append(siblings, findText(v, "binding"))
		}
		for _, v := range entries {
			p.readStore(kind, v, names, siblings)
		}
	}
	queues := p.checkTable(keys.get("queues"), names, "producers", "consumers")
	for _, v := range p.listEntries(binding.Queue, queues.get("producers"), "binding", names) {
		p.readStore(binding.Queue, v, names, nil)
	}
	for _, v := range p.listEntries(binding.Queue, queues.get("consumers"), "queue", names) {
		p.readStore(binding.Consumer, v, names, nil)
	}
	p.readCrons(p.checkTable(keys.get("triggers"), names, "crons").get("crons"))
}

// checkTable returns v if it is a table, and otherwise nil.
func (p *Project) checkTable(v *value, names bindingNames, known ...string) *value {
	if v.empty() {
		return nil
	}
	if _, ok := v.is.(table); !ok {
		p.warn(v, "%s must be an object with the key %q", v.path, known[0])
		p.readMissing(v.key, v, names)
		return nil
	}
	p.only(v, known...)
	return v
}

// listEntries returns the tables of a list that have a string under the key need.
func (p *Project) listEntries(kind binding.Kind, v *value, need string,
	names bindingNames) (entries []*value) {
	if v.empty() {
		return nil
	}
	all, ok := v.is.(list)
	if !ok {
		p.warn(v, "%s must be a list", v.path)
		p.readMissing(string(kind), v, names)
	}
	for _, e := range all {
		if _, ok := e.is.(table); ok && findText(e, need) != "" {
			entries = append(entries, e)
		} else {
			p.warn(e, "%s needs the key %q", e.path, need)
			p.readMissing(string(kind), e, names)
		}
	}
	return entries
}

// findText returns a string of a table, or "" if the key has anything else.
func findText(v *value, key string) string {
	text, _ := cmp.Or(v.get(key), new(value)).is.(string)
	return text
}

func (p *Project) readStore(kind binding.Kind, v *value, names bindingNames, siblings []string) {
	b := binding.Binding{Kind: kind}
	if kind != binding.Consumer {
		b.Name = names.add(v, v.need("binding"))
	}
	var id, name string
	switch kind {
	case binding.D1:
		id, name = findText(v, "database_id"), findText(v, "database_name")
	case binding.KV:
		id = findText(v, "id")
	case binding.R2:
		name = findText(v, "bucket_name")
	default:
		name = findText(v, "queue")
	}
	b.Target = p.o.Deployed.ChooseKey(binding.StoreEntry{Kind: kind, Worker: p.Name,
		Binding: b.Name, ID: id, Name: name}, siblings)
	if kind == binding.D1 && name != b.Target {
		b.Export = name
	}

	var err error
	b.Props, err = p.readSettings(kind, v)
	if err = cmp.Or(err, actor.ID{Class: kind.Class(), Key: b.Target}.Validate()); err != nil {
		p.warn(v, "cannot use %s: %v", v.path, err)
		p.miss(v, binding.Lack{Binding: b})
		if b.Name != "" {
			p.upload.Missing[b.Name] = string(kind)
		}
		return
	}
	p.upload.External = append(p.upload.External, b)
	if key, ok := binding.NormalizeID(id); ok && !binding.IsRealID(id) && key != b.Target {
		p.Skipped = append(p.Skipped, binding.Binding{Kind: kind, Name: b.Name, Target: key})
	}
	if kind == binding.D1 {
		p.databases = append(p.databases, binding.Database{Binding: b.Name, Name: name, Key: b.Target,
			MigrationsDir:     p.findMigrations(cmp.Or(findText(v, "migrations_dir"), "migrations")),
			MigrationsPattern: p.readMigrationsPattern(v),
			MigrationsTable:   cmp.Or(findText(v, "migrations_table"), "d1_migrations")})
	}
}

// readMigrationsPattern returns migrations_pattern without the directory with which it begins.
func (p *Project) readMigrationsPattern(v *value) string {
	pattern := findText(v, "migrations_pattern")
	if pattern == "" {
		return ""
	}
	dir := path.Clean(toSlashes(cmp.Or(findText(v, "migrations_dir"), "migrations")))
	// Only a backslash in the directory shows that the others are no escapes.
	if !strings.HasPrefix(path.Clean(pattern), dir+"/") && dir != "." {
		pattern = toSlashes(pattern)
	}
	pattern, ok := strings.CutPrefix(path.Clean(pattern), dir+"/")
	if !ok && dir != "." {
		p.warn(v, "%s.migrations_pattern must begin with %q", v.path, dir+"/")
	}
	return pattern
}

// findMigrations resolves migrations_dir, which a build may have copied from the user's file as is.
func (p *Project) findMigrations(dir string) string {
	if _, err := os.Stat(from(p.dir, dir)); err != nil && p.redirected {
		return from(p.home, dir)
	}
	return from(p.dir, dir)
}

// readSettings returns the Props of an entry, and warns of its unknown keys.
func (p *Project) readSettings(kind binding.Kind, v *value) (string, error) {
	known := append([]string{"remote", "experimental_remote"}, storeKeys[kind]...)
	props := map[string]any{}
	for _, s := range queueSettings {
		if s.kind != kind || v.get(s.key) == nil {
			continue
		}
		number, _ := v.get(s.key).is.(json.Number)
		n, err := number.Float64()
		if err != nil || n < s.least || n > s.most {
			return "", fmt.Errorf("%s must be a number from %v to %v", s.key, s.least, s.most)
		}
		if n != math.Trunc(n) && s.key != "max_batch_timeout" {
			return "", fmt.Errorf("%s must be a whole number", s.key)
		}
		props[s.key], known = n, append(known, s.key)
	}
	if kind == binding.Consumer {
		if err := p.checkConsumer(v); err != nil {
			return "", err
		}
		if v.get("dead_letter_queue") != nil {
			dead := actor.ID{Class: binding.ClassQueue, Key: findText(v, "dead_letter_queue")}
			if dead.Validate() != nil || dead.Key == findText(v, "queue") {
				return "", fmt.Errorf("dead_letter_queue is %q; name another queue", dead.Key)
			}
			props["dead_letter_queue"] = dead.Key
		}
		if n := p.readConcurrency(v.get("max_concurrency")); n > 1 {
			props["max_concurrency"] = n
		}
	}
	p.only(v, known...)
	if len(props) == 0 {
		return "", nil
	}
	text, err := json.Marshal(props)
	return string(text), err
}

// checkConsumer refuses an entry that would have no effect.
func (p *Project) checkConsumer(v *value) error {
	if t := findText(v, "type"); t != "" && t != "worker" {
		return fmt.Errorf("the type %q is not supported; use a queue handler", t)
	}
	for _, b := range p.upload.External {
		if b.Kind == binding.Consumer && b.Target == findText(v, "queue") {
			return fmt.Errorf("the queue %s has a consumer already; merge the entries", b.Target)
		}
	}
	return nil
}

// readConcurrency only warns of a bad max_concurrency.
func (p *Project) readConcurrency(v *value) int {
	if v == nil || v.is == nil {
		return 1
	}
	number, _ := v.is.(json.Number)
	n, _ := number.Float64() // the result of an error is out of range
	used := int(min(max(n, 1), binding.MaxConcurrency))
	if float64(used) != n {
		p.warn(v, "%s counts as %d; set a whole number from 1 to %d", v.path, used,
			binding.MaxConcurrency)
	}
	return used
}

func (p *Project) readCrons(v *value) {
	if v.empty() {
		return
	}
	lines, ok := v.is.(list)
	if !ok {
		p.warn(v, "%s must be a list", v.path)
		p.miss(v, binding.Lack{Key: v.path})
	}
	for _, e := range lines {
		line, _ := e.is.(string)
		b := binding.Binding{Kind: binding.Cron, Target: line}
		if _, err := binding.ParseCron(line); err != nil {
			p.warn(e, "cannot use the cron expression %.60q: %v", line, err)
			p.miss(e, binding.Lack{Binding: b})
		} else if !slices.Contains(p.upload.External, b) {
			p.upload.External = append(p.upload.External, b)
		}
	}
}
