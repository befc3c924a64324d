-- The shop's tables; 2 runs before 10.
CREATE TABLE users (id INTEGER PRIMARY KEY, name TEXT NOT NULL UNIQUE, age CHECK (age > 0));
CREATE TABLE orders (user REFERENCES users ON DELETE CASCADE, item TEXT DEFAULT "tea;");
CREATE TABLE log (text TEXT);
