DROP INDEX "book_by_author";--> statement-breakpoint
ALTER TABLE `author` ALTER COLUMN "name" TO "name" text NOT NULL DEFAULT 'anonymous';--> statement-breakpoint
CREATE INDEX `book_by_author` ON `book` (`author_id`);