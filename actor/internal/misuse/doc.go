// Package misuse names the mistakes in SQL that SQLite has no codes for. Package js finds them in
// the errors of package sqlite, and gives them the texts of workerd.
package misuse
