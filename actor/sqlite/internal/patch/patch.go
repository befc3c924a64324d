package patch

import (
	"encoding/binary"
	"errors"
	"fmt"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"sync"

	"github.com/ncruces/go-sqlite3"
)

// module is SQLite's C interface, with addresses in its own memory.
type module interface {
	Slice() *[]byte
	X__indirect_function_table() *[]any
	Xsqlite3_malloc64(size int64) int32
	Xsqlite3_free(at int32)
	Xsqlite3_value_type(value int32) int32
	Xsqlite3_value_int64(value int32) int64
	Xsqlite3_value_text(value int32) int32
	Xsqlite3_value_dup(value int32) int32
	Xsqlite3_value_free(value int32)
	Xsqlite3_result_int(ctx, n int32)
	Xsqlite3_result_error(ctx, text, size int32)
	Xsqlite3_result_error_nomem(ctx int32)
}

// Conn is a patched connection.
type Conn struct {
	conn *sqlite3.Conn
	m    module

	like       func(ctx, argc, argv int32)
	hasSubtype func(walker, expr int32) int32
	onLike     func(ctx int32) // nil outside SetLikeRanges
}

// Apply patches a connection that has no prepared statements yet.
func Apply(conn *sqlite3.Conn) (*Conn, error) {
	at, err := verifiedSlots()
	if err != nil {
		return nil, fmt.Errorf("cannot adapt this version of github.com/ncruces/go-sqlite3: %w; "+
			"build with the version in Ringfence's go.mod", err)
	}
	return apply(conn, at), nil
}

// slots has the indexes of the wrapped functions in the table.
type slots struct{ like, hasSubtype int }

func apply(conn *sqlite3.Conn, at slots) *Conn {
	c := &Conn{conn: conn, m: moduleOf(conn)}
	table := *c.m.X__indirect_function_table()
	c.like = table[at.like].(func(_, _, _ int32))
	c.hasSubtype = table[at.hasSubtype].(func(_, _ int32) int32)

	table[at.like] = c.likeOnBlobs
	table[at.hasSubtype] = c.keepSubtype
	return c
}

func moduleOf(conn *sqlite3.Conn) module {
	field := reflect.ValueOf(conn).Elem().FieldByName("wrp")
	return reflect.NewAt(field.Type().Elem(), field.UnsafePointer()).Interface().(module)
}

// trial uses every field that the patches know. It gives 1.
const trial = `SELECT json_array((SELECT json_array())) = '[[]]' AND count(*) = 1
	FROM t WHERE a GLOB 'a*'`

var verifiedSlots = sync.OnceValues(func() (at slots, err error) {
	conn, err := sqlite3.Open(":memory:")
	if err != nil {
		return at, err
	}
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("%v", p)
		}
	}()
	defer conn.Close()

	table := *moduleOf(conn).X__indirect_function_table()
	at = slots{findSlot(table, "_likeFunc"), findSlot(table, "_exprNodeCanReturnSubtype")}
	if err := apply(conn, at).SetLikeRanges(false); err != nil {
		return at, err
	}
	err = conn.Exec(`CREATE TABLE t (a UNIQUE CHECK (a GLOB 'a*')); INSERT INTO t VALUES (x'61')`)
	if err != nil {
		return at, err
	}
	st, _, err := conn.Prepare(trial)
	if err != nil {
		return at, err
	}
	defer st.Close()
	if !st.Step() || !st.ColumnBool(0) || st.Reset() != nil ||
		conn.Exec(`CREATE INDEX i ON t (a GLOB 'a*')`) == nil {
		return at, errors.New("its structures have changed")
	}
	return at, nil
})

// findSlot returns the index of a method of the module, or -1.
func findSlot(table []any, method string) int {
	return slices.IndexFunc(table, func(f any) bool {
		return f != nil &&
			strings.HasSuffix(runtime.FuncForPC(reflect.ValueOf(f).Pointer()).Name(), "."+method+"-fm")
	})
}

// from returns SQLite's memory from an address on. It is valid until the next allocation.
func (c *Conn) from(at int32) []byte { return (*c.m.Slice())[uint32(at):] }

func (c *Conn) load(at int32) int32 { return int32(binary.LittleEndian.Uint32(c.from(at))) }

func (c *Conn) store(at, v int32) { binary.LittleEndian.PutUint32(c.from(at), uint32(v)) }
