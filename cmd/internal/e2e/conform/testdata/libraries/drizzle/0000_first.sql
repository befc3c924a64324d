CREATE TABLE `authors` (
	`id` integer PRIMARY KEY AUTOINCREMENT NOT NULL,
	`name` text NOT NULL,
	`active` integer DEFAULT true NOT NULL,
	`born` integer,
	`extra` text
);
--> statement-breakpoint
CREATE UNIQUE INDEX `authors_name` ON `authors` (`name`);
--> statement-breakpoint
CREATE TABLE `books` (
	`id` integer PRIMARY KEY NOT NULL,
	`author` integer NOT NULL REFERENCES `authors`(`id`) ON DELETE cascade,
	`title` text NOT NULL,
	`price` real,
	`cover` blob
);
