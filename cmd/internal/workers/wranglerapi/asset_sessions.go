package wranglerapi

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ringfence/ringfence/transport"
)

// A session is the list of one upload's assets. It stays in the vault after the upload, as the map
// from Wrangler's hashes to ours. It is split into pages, whose keys are
// assets/TIME.RANDOM/WORKER/PAGES/PAGE. Its ID is such a key without PAGE, so IDs sort by age.
const (
	sessionPrefix = "assets/"
	sessionStamp  = "20060102T150405.000"
	pageBytes     = 128 << 10 // a page ends with the path that passes this

	maxWorkerSessions = 4
	maxPages          = 2000 // of all sessions, before a new one
	sessionMemory     = 90 * 24 * time.Hour
)

// assetList has assets by Wrangler's hashes.
type assetList map[string]asset

type asset struct {
	Paths  []string `json:"paths"`
	Size   int      `json:"size"`
	Stored string   `json:"stored,omitempty"` // our hash, once the cluster has the file
}

var errSessionGone = errors.New("cannot find the list of the assets: later uploads have " +
	"replaced it; run the command again")

// pruneSessions makes room for a Worker's new session, and returns the pages of its earlier ones.
func (s *Server) pruneSessions(ctx context.Context, worker string) (own []string, _ error) {
	keys, err := s.Vault.List(ctx, sessionPrefix)
	if err != nil {
		return nil, err
	}
	own, drop, isFull := choosePages(keys, worker, time.Now())
	for _, key := range drop {
		if err := s.Vault.Put(ctx, key, nil); err != nil {
			return nil, err
		}
	}
	if isFull {
		return nil, transport.Refuse(transport.CodeBusy, "cannot take more assets: too many "+
			"uploads have begun in the last hour; try again later, or run `ringfence deploy`")
	}
	return own, nil
}

// choosePages decides which of the sorted keys go. A session that may be under way goes only for
// newer ones of its own Worker. Of the others, each Worker keeps its newest while there is room.
func choosePages(keys []string, worker string, now time.Time) (own, drop []string, isFull bool) {
	rank := map[string]int{} // of each session among those of its Worker, from 1 for the newest
	count, kept := map[string]int{}, 0
	for _, key := range slices.Backward(keys) {
		session, rest, _ := strings.Cut(strings.TrimPrefix(key, sessionPrefix), "/")
		name, _, _ := strings.Cut(rest, "/")
		if rank[session] == 0 {
			count[name]++
			rank[session] = count[name]
		}
		// If that fails, the session is very old.
		began, _ := time.Parse(sessionStamp, session[:min(len(session), len(sessionStamp))])
		age := now.Sub(began).Abs() // a clock may have been wrong
		switch {
		case name == worker && rank[session] >= maxWorkerSessions, age > sessionMemory,
			age > sessionTime && (rank[session] > 1 || kept >= maxPages-1):
			drop = append(drop, key)
			continue
		case name == worker:
			own = append(own, key)
		}
		kept++
	}
	return own, drop, kept >= maxPages
}

func (s *Server) writeSession(ctx context.Context, worker string, all assetList) (string, error) {
	var pages []assetList
	size := pageBytes
	for _, hash := range slices.Sorted(maps.Keys(all)) {
		for _, path := range all[hash].Paths { // those of one content may not fit a value
			if size >= pageBytes {
				pages, size = append(pages, assetList{}), 0
			}
			page, a := pages[len(pages)-1], all[hash]
			a.Paths = append(page[hash].Paths, path)
			page[hash], size = a, size+128+len(path)
		}
	}
	id := fmt.Sprintf("%s%s.%s/%s/%d/", sessionPrefix, time.Now().UTC().Format(sessionStamp),
		rand.Text()[:10], worker, len(pages))
	for i, page := range pages {
		value, _ := json.Marshal(page) // it has only strings and numbers
		if err := s.Vault.Put(ctx, fmt.Sprint(id, i), value); err != nil {
			return "", err
		}
	}
	return id, nil
}

// readPage returns nil for a page that is gone.
func (s *Server) readPage(ctx context.Context, key string) (page assetList, version uint64,
	_ error) {
	e, err := s.Vault.GetLatest(ctx, key)
	if err != nil || e == nil {
		return nil, 0, err
	}
	err = json.Unmarshal(e.Value, &page)
	return page, e.Version, err
}

// readPages returns the assets that some of the pages have as stored.
func (s *Server) readPages(ctx context.Context, keys []string) (assetList, error) {
	all := assetList{}
	for _, key := range keys {
		page, _, err := s.readPage(ctx, key)
		if err != nil {
			return nil, err
		}
		maps.DeleteFunc(page, func(_ string, a asset) bool { return a.Stored == "" })
		maps.Copy(all, page)
	}
	return all, nil
}

// readSession returns all assets of a session, and its pages by their keys.
func (s *Server) readSession(ctx context.Context, id string) (all assetList,
	pages map[string]assetList, _ error) {
	count, err := strconv.Atoi(path.Base(id))
	all, pages = assetList{}, map[string]assetList{}
	for i := range count {
		key := fmt.Sprint(id, i)
		if pages[key], _, err = s.readPage(ctx, key); err != nil || pages[key] == nil {
			return nil, nil, cmp.Or(err, errSessionGone)
		}
		for hash, a := range pages[key] {
			a.Paths = append(all[hash].Paths, a.Paths...)
			a.Stored = cmp.Or(a.Stored, all[hash].Stored)
			all[hash] = a
		}
	}
	return all, pages, err
}

// noteStored writes our hashes into a page, which other buckets may be changing too. A swap fails
// only if another has succeeded, and a page changes at most once for each of its assets.
func (s *Server) noteStored(ctx context.Context, key string, stored map[string]string) error {
	for {
		page, version, err := s.readPage(ctx, key)
		if err != nil || page == nil {
			return cmp.Or(err, errSessionGone)
		}
		changed := false
		for hash, a := range page {
			if a.Stored == "" && stored[hash] != "" {
				a.Stored, changed = stored[hash], true
				page[hash] = a
			}
		}
		if !changed {
			return nil
		}
		value, _ := json.Marshal(page) // it has only strings and numbers
		if _, swapped, err := s.Vault.Swap(ctx, key, version, value); err != nil || swapped {
			return err
		}
	}
}
