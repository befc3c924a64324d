package backup

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/shard"
)

// Name names a log file, and the moment at which it ends. Token is that of the system shard under
// which it was written. The numbers of a chain begin at 1 and go on from one token to the next.
type Name struct {
	Token  shard.Token
	Number uint64
}

func (n Name) String() string { return fmt.Sprintf("%010d-%010d", n.Token, n.Number) }

func (n Name) compare(o Name) int {
	return cmp.Or(cmp.Compare(n.Number, o.Number), cmp.Compare(n.Token, o.Token))
}

// compareAge orders the files of all chains, oldest first: numbers may begin anew, tokens never.
func (n Name) compareAge(o Name) int {
	return cmp.Or(cmp.Compare(n.Token, o.Token), cmp.Compare(n.Number, o.Number))
}

func parseName(s string) (n Name, ok bool) {
	token, number, _ := strings.Cut(s, "-")
	t, ok1 := parseNumber(token)
	k, ok2 := parseNumber(number)
	return Name{shard.Token(t), k}, ok1 && ok2 && t > 0 && k > 0
}

func parseNumber(s string) (uint64, bool) {
	n, err := strconv.ParseUint(s, 10, 63)
	return n, err == nil
}

// Moment is the end of a log file. Its time is only a label.
type Moment struct {
	Name Name
	Time time.Time
}

const timeShown = "2006-01-02T15:04:05.000Z07:00"

func (m Moment) String() string {
	return fmt.Sprintf("%v (%s)", m.Name, m.Time.UTC().Format(timeShown))
}

// ref is a Moment as headers have it. The zero value refers to no file.
type ref struct {
	Token  shard.Token `msgpack:"token"`
	Number uint64      `msgpack:"number"`
	Millis int64       `msgpack:"time"`
}

func (r ref) name() Name      { return Name{r.Token, r.Number} }
func (r ref) time() time.Time { return time.UnixMilli(r.Millis).UTC() }
func (r ref) moment() Moment  { return Moment{r.name(), r.time()} }

const timeInName = "20060102T150405.000Z"

// Paths begin with the cluster's ID, and are relative to the bucket's URL.

func logsDir(c ring.ClusterID) string { return c.String() + "/log" }

func tokenDir(c ring.ClusterID, t shard.Token) string {
	return fmt.Sprintf("%s/%010d", logsDir(c), t)
}

// perDir is how many numbers share a directory. S3 lists as many with one request.
const perDir = 1000

func thousandDir(c ring.ClusterID, n Name) string {
	return fmt.Sprintf("%s/%07d", tokenDir(c, n.Token), n.Number/perDir)
}

// logPrefix is the path of a log file without its time, which only a listing or a header tells.
func logPrefix(c ring.ClusterID, n Name) string {
	return fmt.Sprintf("%s/%010d", thousandDir(c, n), n.Number)
}

func logPath(c ring.ClusterID, r ref) string {
	return logPrefix(c, r.name()) + "-" + r.time().Format(timeInName)
}

// parseLogName parses the last part of a logPath.
func parseLogName(t shard.Token, s string) (ref, bool) {
	number, when, _ := strings.Cut(s, "-")
	n, ok := parseNumber(number)
	at, err := time.Parse(timeInName, when)
	return ref{t, n, at.UnixMilli()}, ok && n > 0 && err == nil
}

func basesDir(c ring.ClusterID, s ring.ShardID) string {
	return fmt.Sprintf("%v/base/%04d", c, int(s))
}

func baseDir(c ring.ClusterID, s ring.ShardID, start Name) string {
	return basesDir(c, s) + "/" + start.String()
}

const indexName = "index"

func partName(i int) string { return fmt.Sprintf("%06d", i) }
