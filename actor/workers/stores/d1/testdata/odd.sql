-- What an export may get wrong, beyond shop.sql.
CREATE TABLE d1_migrations (id INTEGER PRIMARY KEY AUTOINCREMENT, name TEXT UNIQUE);
INSERT INTO d1_migrations (name) VALUES ('0001_a.sql');
CREATE TABLE value (id INTEGER PRIMARY KEY, v);
INSERT INTO value (v) VALUES (NULL), (''), (x''), (x'00ff'), ('1'), (1), (1.0), (0.1), (1e999),
  (-1e999), (1e15), (1e18), (9223372036854775807), (-9223372036854775808), (9007199254740993),
  (CAST(x'61ff62' AS TEXT)), ('a' || char(13) || 'b' || char(13, 10) || char(10) || '\'),
  ('\n\r' || char(10, 13)), ('\n\x10' || char(10)), ('it''s; -- /* Inf'), (char(27, 160, 65279, 8238));
CREATE TABLE "odd ""name""; --" ("select", [a b] TEXT DEFAULT "none", `rowid` -- comment
);
INSERT INTO "odd ""name""; --" (oid, "select") VALUES (1, 1), (2, 2);
CREATE TABLE pair (a TEXT, b INT, c ANY, PRIMARY KEY (b, a)) WITHOUT ROWID, STRICT;
INSERT INTO pair VALUES ('x', 2, '3'), ('y', 1, 4.0);
CREATE TABLE sum (a, twice AS (2 * a), b, total AS (a + b) STORED);
INSERT INTO sum VALUES (2, 2), (1, 5);
CREATE INDEX covers ON sum (a, b) -- comment
;
CREATE TABLE hen (name, egg REFERENCES egg);
CREATE UNIQUE INDEX hens ON hen (name);
CREATE TABLE egg (id INTEGER PRIMARY KEY, hen REFERENCES hen (name));
INSERT INTO hen VALUES ('h', NULL); INSERT INTO egg VALUES (1, 'h'); UPDATE hen SET egg = 1;
CREATE TABLE log (n);
CREATE TRIGGER logs AFTER INSERT ON egg BEGIN INSERT INTO log VALUES (new.id); END;
CREATE VIEW eggs AS SELECT * FROM egg -- comment
;
CREATE TRIGGER lays INSTEAD OF INSERT ON eggs BEGIN SELECT CASE WHEN 1 THEN 2 END; END;
-- An index of only some rows, whose content has the name of a shadow table.
CREATE TABLE note_content (body);
INSERT INTO note_content VALUES ('public tea'), ('draft tea');
CREATE VIRTUAL TABLE note USING fts5(body, content='note_content', prefix='2 3');
INSERT INTO note (rowid, body) VALUES (1, 'public tea');
INSERT INTO note (note, rank) VALUES ('rank', 'bm25(3.0)');
INSERT INTO note (rowid, body) VALUES (3, 'zzsecret');
INSERT INTO note (note, rowid, body) VALUES ('delete', 3, 'zzsecret');
INSERT INTO stored (rowid, body) VALUES (5, 'zzsecret'), (9, 'late tea');
DELETE FROM stored WHERE rowid = 5;
INSERT INTO place VALUES (6, 0.1, 1e30, NULL);
