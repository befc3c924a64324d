CREATE VIEW imported AS SELECT json_array((SELECT json_array(1))) AS j;
