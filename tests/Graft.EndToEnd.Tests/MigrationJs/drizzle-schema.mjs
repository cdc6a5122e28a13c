import { index, integer, sqliteTable, text } from 'drizzle-orm/sqlite-core'

// author has no index, because drizzle-kit push creates the index of a rebuilt table twice, even in a local file.
export const author = sqliteTable('author', {
  id: integer().primaryKey({ autoIncrement: true }),
  name: text().notNull().default('anonymous'),
  email: text()
})

export const book = sqliteTable('book', {
  id: integer().primaryKey(),
  title: text().notNull(),
  author_id: integer().notNull().references(() => author.id, { onDelete: 'cascade' })
}, table => [index('book_by_author').on(table.author_id)])
