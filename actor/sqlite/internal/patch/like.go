package patch

import "github.com/ncruces/go-sqlite3"

// Offsets of fields, and their values.
const (
	pointerSize = 4

	contextResult   = 0  // sqlite3_context.pOut
	contextFunction = 4  // sqlite3_context.pFunc
	contextProgram  = 12 // sqlite3_context.pVdbe
	contextStep     = 16 // sqlite3_context.iOp

	functionFlags = 4 // FuncDef.funcFlags
	allowsRanges  = 4 // SQLITE_FUNC_LIKE

	programSteps = 104                // Vdbe.aOp
	stepSize     = 20                 // of a VdbeOp
	stepFlags    = 2                  // VdbeOp.p5
	pureCall     = 66                 // OP_PureFunc
	inStored     = 0x02 | 0x08 | 0x20 // NC_PartIdx, NC_GenCol and NC_IdxExpr
)

const storedMatch = "cannot match a blob with LIKE or GLOB in an index or a generated column: " +
	"there they take only text; define it with CAST(operand AS TEXT)"

// likeOnBlobs wraps likeFunc, which implements LIKE and GLOB. The driver's build has
// SQLITE_LIKE_DOESNT_MATCH_BLOBS, whereas workerd's reads a blob as text.
//
// An index or a generated column must mean the same to every connection that opens the database,
// patched or not. Otherwise an index would lack the entries that SQLite expects, which is
// corruption. So there a blob that matches is an error.
func (c *Conn) likeOnBlobs(ctx, argc, argv int32) {
	if c.onLike != nil {
		c.onLike(ctx)
	}
	pattern, text := c.load(argv), c.load(argv+pointerSize)
	if !c.isBlob(pattern) && !c.isBlob(text) {
		c.like(ctx, argc, argv)
		return
	}

	// Reading a blob as text changes its type, and the next row may use the same value.
	for i, value := range []int32{pattern, text} {
		at, copied := argv+int32(i)*pointerSize, c.m.Xsqlite3_value_dup(value)
		if copied == 0 {
			c.m.Xsqlite3_result_error_nomem(ctx)
			return
		}
		defer c.m.Xsqlite3_value_free(copied)
		defer c.store(at, value)
		c.m.Xsqlite3_value_text(copied)
		c.store(at, copied)
	}
	c.like(ctx, argc, argv)

	if !c.isStored(ctx) {
		return
	}
	switch result := c.load(ctx + contextResult); {
	case c.m.Xsqlite3_value_type(result) == int32(sqlite3.NULL):
		c.m.Xsqlite3_result_int(ctx, 0)
	case c.m.Xsqlite3_value_int64(result) == 1:
		c.fail(ctx, storedMatch)
	}
}

func (c *Conn) isBlob(value int32) bool {
	return c.m.Xsqlite3_value_type(value) == int32(sqlite3.BLOB)
}

// isStored reports whether a call belongs to an index or a generated column.
func (c *Conn) isStored(ctx int32) bool {
	steps := c.load(c.load(ctx+contextProgram) + programSteps)
	step := c.from(steps + c.load(ctx+contextStep)*stepSize)
	return step[0] == pureCall && step[stepFlags]&inStored != 0
}

func (c *Conn) fail(ctx int32, message string) {
	at := c.m.Xsqlite3_malloc64(int64(len(message)))
	if at == 0 {
		c.m.Xsqlite3_result_error_nomem(ctx)
		return
	}
	defer c.m.Xsqlite3_free(at)

	copy(c.from(at), message)
	c.m.Xsqlite3_result_error(ctx, at, int32(len(message)))
}

// SetLikeRanges says whether statements compiled from now on may serve LIKE and GLOB from a range
// of an index. Such a range has only text, because blobs sort after all text.
func (c *Conn) SetLikeRanges(on bool) error {
	c.onLike = func(ctx int32) {
		at := c.load(ctx+contextFunction) + functionFlags
		flags := c.load(at) &^ allowsRanges
		if on {
			flags |= allowsRanges
		}
		c.store(at, flags)
	}
	defer func() { c.onLike = nil }()
	return c.conn.Exec(`SELECT '' LIKE '', '' LIKE '' ESCAPE 'a', '' GLOB ''`)
}
