// Package libraries tests sqlc, sqlx and GORM on an object's database. It is a module of its own,
// so that users of Ringfence do not depend on them. Package authors is what sqlc writes:
//
//	sqlc generate
package libraries
