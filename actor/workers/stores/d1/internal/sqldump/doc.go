// Package sqldump writes a SQLite file as SQL that both sqlite3 and `d1 execute --file` read.
package sqldump
