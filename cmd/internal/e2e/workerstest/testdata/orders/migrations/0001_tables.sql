-- No column is unique, so that a repeated batch shows as a second row.
CREATE TABLE debits (id INTEGER);
CREATE TABLE credits (id INTEGER);
CREATE TABLE deliveries (id INTEGER);
