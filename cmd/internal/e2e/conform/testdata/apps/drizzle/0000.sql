CREATE TABLE `authors` (
  `id` integer PRIMARY KEY AUTOINCREMENT NOT NULL,
  `name` text NOT NULL UNIQUE,
  `active` integer,
  `born` integer,
  `tags` text,
  `photo` blob
);
--> statement-breakpoint
CREATE TABLE `books` (
  `id` integer PRIMARY KEY,
  `author` integer REFERENCES `authors`(`id`) ON DELETE cascade,
  `title` text
);
