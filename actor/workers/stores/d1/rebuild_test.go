package d1

import (
	"strings"
	"testing"
)

func TestGeneratedMigrationsKeepChildRows(t *testing.T) {
	rebuild := func(table, columns string) string {
		return strings.NewReplacer("@", table, "#", columns, ";", ";--> statement-breakpoint\n").
			Replace("CREATE TABLE `__new_@` (#); INSERT INTO `__new_@` SELECT * FROM `@`;" +
				"DROP TABLE `@`; ALTER TABLE `__new_@` RENAME TO `@`;")
	}
	const off, on = "PRAGMA foreign_keys=OFF;", "PRAGMA foreign_keys=ON;"
	a, b := rebuild("a", "id INTEGER PRIMARY KEY"), rebuild("b", "a REFERENCES a ON DELETE CASCADE")
	withDatabase(t, func(t *testing.T, db testDB) {
		for _, text := range []string{
			// Prisma, new and old.
			"/*\n  Warnings:\n  - It's required;\n*/\n-- RedefineTables\n" +
				"PRAGMA defer_foreign_keys=ON;" + off + a + b + on + "PRAGMA defer_foreign_keys=OFF;",
			off + a + `PRAGMA foreign_key_check; PRAGMA foreign_key_check("a");` + on,
			"-- This is an empty migration.",
			// Drizzle, and then with additions by hand.
			off + b + on + a,
			off + b + on + a + "INSERT INTO a VALUES (2); INSERT INTO b VALUES (2);" +
				"DELETE FROM a WHERE id = 2",
		} {
			db.runFile(newFile(text))
			db.expect("SELECT * FROM a, b", "[[1 1]]")
		}
	})
}
