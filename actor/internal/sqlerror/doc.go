// Package sqlerror gives the errors of package sqlite the texts that workerd has for them.
// Libraries look for SQLite's code in those texts.
package sqlerror
