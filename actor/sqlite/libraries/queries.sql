-- name: Add :one
INSERT INTO author (name, bio) VALUES (?, ?) RETURNING *;

-- name: JoinedSince :many
SELECT * FROM author WHERE joined >= sqlc.arg(since) ORDER BY name;

-- name: Rename :execrows
UPDATE author SET name = sqlc.arg(name) WHERE id = sqlc.arg(id);
