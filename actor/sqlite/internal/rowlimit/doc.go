// Package rowlimit rewrites DELETE and UPDATE with ORDER BY and LIMIT, which the driver's build of
// SQLite lacks. It does what SQLite does with SQLITE_ENABLE_UPDATE_DELETE_LIMIT: a subquery selects
// the keys of the rows. It is pure.
package rowlimit
