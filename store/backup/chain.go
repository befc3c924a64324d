package backup

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/ringfence/ringfence/store/shard"
)

// chain is the log files that count. It begins at the last file of the highest token and follows
// the links back. Names alone do not tell: a writer that was replaced may go on storing files, with
// numbers that its successor has used too. It lists directories when it needs them, because a week
// has 300,000 files. One goroutine uses it.
type chain struct {
	files
	locked
	tokens []shard.Token // all that have a directory, ascending
	runs   []run         // newest first; empty if no log file can be read
	head   *header
	beyond []error // why the files after head do not count
	top    ref     // the last file of the highest token, readable or not
	fork   uint64  // of an earlier chain: the last file that it shares with a later one
	floor  uint64  // runs that end before this number may be left out

	dirs    map[Name][]entry // by the token and the first number of a directory
	headers map[Name]*header
	bad     map[Name]error
	lasts   map[shard.Token]*header
}

// run is the part of a chain that one writer stored. Retention may have deleted its first files.
type run struct {
	token       shard.Token
	first, last uint64
}

// entry is a log file as a listing shows it.
type entry struct {
	ref
	size     int64
	modified time.Time
}

func newChain(f files) *chain {
	return &chain{files: f, dirs: map[Name][]entry{}, headers: map[Name]*header{},
		bad: map[Name]error{}, lasts: map[shard.Token]*header{}}
}

// findHead finds the newest file that can be read, and follows its links.
func (c *chain) findHead(ctx context.Context) error {
	tokens, err := c.numbers(ctx, logsDir(c.cluster))
	if err != nil {
		return err
	}
	for _, t := range tokens {
		c.tokens = append(c.tokens, shard.Token(t))
	}
	for _, t := range slices.Backward(c.tokens) {
		h, err := c.lastOf(ctx, t, func(e entry, why error) {
			c.top, c.beyond = cmp.Or(c.top, e.ref), append(c.beyond, why)
		})
		if err != nil {
			return err
		}
		if h != nil {
			c.top = cmp.Or(c.top, h.Log.File)
			return c.follow(ctx, h)
		}
	}
	return nil
}

// follow makes this the chain that ends at h.
func (c *chain) follow(ctx context.Context, h *header) (err error) {
	c.head = h
	c.runs = nil
	c.fork = 0
	c.locked = locked{}
	f := h.Log.File
	if h.Log.Copy {
		c.runs = []run{{f.Token, f.Number, f.Number}}
		return nil
	}
	for last := h.Log.File.Number; h != nil; {
		before := h.Log.Before
		c.runs = append(c.runs, run{h.Log.File.Token, before.Number + 1, last})
		if last = before.Number; last == 0 || last < c.floor {
			break
		}
		// Every file of a token has the same link, so any will do.
		if h, err = c.lastHeader(ctx, before.Token); errors.Is(err, ErrKey) {
			c.locked = locked{last, err}
		} else if err != nil {
			return err
		}
		if h == nil {
			c.runs = append(c.runs, run{before.Token, last, last})
		} else if h.Log.Before.Number >= last {
			return &fileError{h.Path, damaged("it does not fit the files after it")}
		}
	}
	return nil
}

// lastHeader is lastOf, but asks the bucket only once.
func (c *chain) lastHeader(ctx context.Context, t shard.Token) (*header, error) {
	if h, ok := c.lasts[t]; ok {
		return h, nil
	}
	h, err := c.lastOf(ctx, t, func(entry, error) {})
	if err == nil {
		c.lasts[t] = h
	}
	return h, err
}

// lastOf returns the last file of a token that can be read, or nil.
func (c *chain) lastOf(ctx context.Context, t shard.Token,
	skipped func(entry, error)) (*header, error) {
	thousands, err := c.numbers(ctx, tokenDir(c.cluster, t))
	if err != nil {
		return nil, err
	}
	for _, k := range slices.Backward(thousands) {
		entries, err := c.dir(ctx, Name{t, k * perDir})
		if err != nil {
			return nil, err
		}
		for _, e := range slices.Backward(entries) {
			h, err := c.read(ctx, e.ref)
			if !isFault(err) {
				return h, err
			}
			skipped(e, err)
		}
	}
	return nil, nil
}

// numbers returns the directories in dir whose names are numbers, ascending.
func (c *chain) numbers(ctx context.Context, dir string) (found []uint64, _ error) {
	entries, err := c.list(ctx, dir)
	for _, e := range entries {
		if n, ok := parseNumber(e.Name); ok && e.Dir {
			found = append(found, n)
		}
	}
	slices.Sort(found)
	return slices.Compact(found), err
}

// dir returns the log files in the directory of n, by number.
func (c *chain) dir(ctx context.Context, n Name) ([]entry, error) {
	n.Number -= n.Number % perDir
	if found, ok := c.dirs[n]; ok {
		return found, nil
	}
	dir := thousandDir(c.cluster, n)
	all, err := c.list(ctx, dir)
	if err != nil {
		return nil, err
	}
	var found []entry
	for _, e := range all {
		r, ok := parseLogName(n.Token, e.Name)
		if ok && !e.Dir && logPath(c.cluster, r) == dir+"/"+e.Name {
			found = append(found, entry{r, e.Size, e.Modified})
		}
	}
	slices.SortStableFunc(found, func(a, b entry) int { return cmp.Compare(a.Number, b.Number) })
	c.dirs[n] = found
	return found, nil
}

// ofToken returns the log files of a token from a number on, in the chain or not.
func (c *chain) ofToken(ctx context.Context, t shard.Token, from uint64) (all []entry, _ error) {
	thousands, err := c.numbers(ctx, tokenDir(c.cluster, t))
	if err != nil {
		return nil, err
	}
	for _, k := range thousands {
		if k < from/perDir {
			continue
		}
		entries, err := c.dir(ctx, Name{t, k * perDir})
		if err != nil {
			return nil, err
		}
		all = append(all, entries...)
	}
	return slices.DeleteFunc(all, func(e entry) bool { return e.Number < from }), nil
}

// nameOf returns the name that a number has in the chain. Its token is 0 if the chain does not
// reach that number.
func (c *chain) nameOf(number uint64) Name {
	for _, r := range c.runs {
		if r.first <= number && number <= r.last {
			return Name{r.token, number}
		}
	}
	return Name{0, number}
}

func (c *chain) has(n Name) bool { return c.nameOf(n.Number) == n }

// lowest returns the number of the oldest file of the chain that the bucket has.
func (c *chain) lowest(ctx context.Context) (uint64, error) {
	for _, r := range slices.Backward(c.runs) {
		thousands, err := c.numbers(ctx, tokenDir(c.cluster, r.token))
		if err != nil {
			return 0, err
		}
		for _, k := range thousands {
			entries, err := c.dir(ctx, Name{r.token, k * perDir})
			if err != nil {
				return 0, err
			}
			for _, e := range entries {
				if c.has(e.name()) {
					return e.Number, nil
				}
			}
		}
	}
	return c.head.Log.File.Number, nil
}

// entry finds a log file. The error is a fault if the file is missing, or is known to be bad.
func (c *chain) entry(ctx context.Context, n Name) (entry, error) {
	if err := c.checkUnlocked(n.Number); err != nil {
		return entry{}, err
	}
	if err := c.bad[n]; err != nil {
		return entry{}, err
	}
	if n.Token != 0 {
		entries, err := c.dir(ctx, n)
		if err != nil {
			return entry{}, err
		}
		if i, ok := slices.BinarySearchFunc(entries, n.Number,
			func(e entry, n uint64) int { return cmp.Compare(e.Number, n) }); ok {
			return entries[i], nil
		}
	}
	return entry{}, &fileError{logPrefix(c.cluster, n) + "-*", errMissing}
}

// at returns the header of the file of the chain that has a number.
func (c *chain) at(ctx context.Context, number uint64) (*header, error) {
	e, err := c.entry(ctx, c.nameOf(number))
	if err != nil {
		return nil, err
	}
	return c.read(ctx, e.ref)
}

func (c *chain) read(ctx context.Context, r ref) (*header, error) {
	if h := c.headers[r.name()]; h != nil && h.Log.File == r {
		return h, nil
	}
	o, err := c.openLog(ctx, r, 0)
	if err == nil && c.head != nil && o.Settings != c.head.Settings {
		err = &fileError{o.Path, damaged("it has other settings than the newest file")}
	} else if err == nil {
		err = c.checkEncrypted(o.header, r.name())
	}
	if err != nil {
		if isFault(err) {
			c.bad[r.name()] = err
		}
		return nil, err
	}
	c.headers[r.name()] = o.header
	return o.header, nil
}

// between returns the files of the chain after one number and up to another, or the fault of the
// last one that is not there.
func (c *chain) between(ctx context.Context, after, upTo uint64) (all []entry, _ error) {
	for n := upTo; n > after; n-- {
		e, err := c.entry(ctx, c.nameOf(n))
		if err != nil {
			return nil, c.withTime(ctx, n, err)
		}
		all = append(all, e)
	}
	slices.Reverse(all)
	return all, nil
}

// withTime completes the name of a missing file from the link of the next one.
func (c *chain) withTime(ctx context.Context, number uint64, fault error) error {
	if isFault(fault) && c.bad[c.nameOf(number)] == nil {
		if next, err := c.at(ctx, number+1); err == nil {
			return &fileError{logPath(c.cluster, next.Log.Prev), errMissing}
		}
	}
	return fault
}
