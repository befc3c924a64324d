-- The source of the dumps beside it:
--     (cat shop.sql; echo .dump) | sqlite3 > sqlite-3.40.sql
--     (cat shop.sql; echo 'VACUUM;'; echo .dump) | sqlite3 > sqlite-3.53.sql
CREATE TABLE comment (post REFERENCES post ON DELETE CASCADE, weight);
CREATE TABLE post (id INTEGER PRIMARY KEY AUTOINCREMENT, body TEXT);
CREATE VIRTUAL TABLE "post's" USING fts5(body, content=post, content_rowid=id);
CREATE TRIGGER indexes AFTER INSERT ON post BEGIN
  INSERT INTO "post's" (rowid, body) VALUES (new.id, new.body);
END;
INSERT INTO post (body) VALUES ('green tea' || char(13, 10) || '\n'), ('black tea'), ('gone');
INSERT INTO "post's" ("post's", rowid, body) VALUES ('delete', 3, 'gone');
DELETE FROM post WHERE id = 3;
INSERT INTO comment VALUES (1, 0.1), (2, -1e999);
CREATE VIRTUAL TABLE stored USING fts5(body);
INSERT INTO stored VALUES ('white tea');
INSERT INTO stored (stored, rank) VALUES ('rank', 'bm25(2.0)');
CREATE VIRTUAL TABLE words USING fts5vocab(stored, row);
CREATE VIRTUAL TABLE bare USING fts5(body, content='');
INSERT INTO bare (rowid, body) VALUES (7, 'red tea');
CREATE VIRTUAL TABLE place USING rtree(id, x0, x1, +name);
INSERT INTO place VALUES (5, 1, 2, 'home');
CREATE INDEX weights ON comment (weight);
CREATE VIEW teas AS SELECT rowid FROM "post's"('tea');
ANALYZE comment;
