PRAGMA foreign_keys=OFF;--> statement-breakpoint
ALTER TABLE `books` ADD `pages` integer DEFAULT 100;--> statement-breakpoint
PRAGMA foreign_keys=ON;
