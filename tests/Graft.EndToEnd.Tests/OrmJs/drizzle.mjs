import { cp, mkdtemp, readFile, writeFile } from 'node:fs/promises'
import { asc, avg, count, eq, gt, inArray, like, sql } from 'drizzle-orm'
import { drizzle } from 'drizzle-orm/libsql'
import { migrate } from 'drizzle-orm/libsql/migrator'
import { compare, errorOf } from './compare.mjs'
import * as schema from './drizzle-schema.mjs'

const { people, posts, readers } = schema

await compare(async (url, say) => {
  const db = drizzle({ connection: { url }, schema })
  await migrate(db, { migrationsFolder: await firstOnly() })
  await db.run(sql`INSERT INTO people(email) VALUES ('old@example.com')`)
  await db.run(sql`INSERT INTO posts(title, score, createdAt, author) VALUES ('old', '1.5', '2026-01-01 00:00:00', 1)`)
  await db.run(sql`INSERT INTO readers VALUES (1, 1)`)

  // The second migration rebuilds a table that other tables reference. A repeated run does nothing.
  await migrate(db, { migrationsFolder: 'drizzle' })
  await migrate(db, { migrationsFolder: 'drizzle' })
  say(await db.select().from(posts), await db.select().from(readers))
  say(await db.all(sql`SELECT name, sql FROM sqlite_schema WHERE name NOT LIKE 'sqlite_%' ORDER BY name`))
  say(await db.all(sql`PRAGMA foreign_keys`), await db.all(sql`PRAGMA foreign_key_check`))

  const born = new Date(Date.UTC(1815, 11, 10))
  const picture = Buffer.from([0, 1, 255])
  say(await db.insert(people).values([
    { email: 'ada@example.com', balance: 100, born, settings: { theme: ['dark', null] }, picture },
    { email: 'grace@example.com', balance: 50 }
  ]).returning())
  const inserted = await db.insert(posts).values({ title: 'Notes', author: 2, isPublic: true, score: 0.25 })
  say(inserted.rowsAffected, inserted.lastInsertRowid, inserted.rows)
  say(await errorOf(db.insert(people).values({ email: 'ada@example.com' })))
  say(await errorOf(db.insert(posts).values({ title: 'nobody has written it', author: 99 })))
  say(await errorOf(db.run(sql`SELECT * FROM nowhere`)))
  say((await db.select({ length: sql`length(${posts.createdAt})` }).from(posts)))
  say(await db.insert(people).values({ email: 'ada@example.com' })
    .onConflictDoUpdate({ target: people.email, set: { balance: sql`${people.balance} + 1` } }).returning())
  say(await db.insert(people).values({ email: 'ada@example.com' }).onConflictDoNothing().returning())

  say(await db.query.people.findMany({ with: { posts: { columns: { createdAt: false } } }, orderBy: asc(people.id) }))
  say(await db.query.posts.findFirst({
    columns: { title: true },
    with: { author: { columns: { picture: false } } },
    where: eq(posts.title, 'Notes')
  }))
  say(await db.select({ email: people.email, posts: count(posts.id), score: avg(posts.score) })
    .from(people).leftJoin(posts, eq(posts.author, people.id))
    .groupBy(people.id).having(gt(count(), 0)).orderBy(people.email))
  const many = db.select({ id: people.id }).from(people).where(like(people.email, sql.placeholder('like'))).prepare()
  say(await many.all({ like: '%a%' }), await many.get({ like: 'grace%' }), await many.values({ like: 'no%' }))
  const rich = db.$with('rich').as(db.select().from(people).where(gt(people.balance, 60)))
  say(await db.$count(people), await db.with(rich).select({ n: count() }).from(rich))

  // A transaction with a nested transaction that is rolled back.
  say(await db.transaction(async tx => {
    const [{ balance }] = await tx.select().from(people).where(eq(people.id, 2))
    await tx.update(people).set({ balance: balance - 30 }).where(eq(people.id, 2))
    const changed = await tx.update(people).set({ balance: sql`balance + 30` }).where(eq(people.id, 3)).returning()
    const undone = await tx.transaction(async inner => {
      await inner.delete(people)
      inner.rollback()
    }).catch(error => error.name)
    const failed = await errorOf(tx.insert(people).values({ email: 'ada@example.com' }))
    return [changed, undone, failed, await tx.$count(people)]
  }))
  await db.transaction(async tx => {
    await tx.delete(readers)
    tx.rollback()
  }).catch(error => say(error.name))
  say(await db.select().from(people).orderBy(people.id), await db.$count(readers))

  say((await db.batch([
    db.insert(people).values({ email: 'alan@example.com' }).returning({ id: people.id }),
    db.update(people).set({ balance: 1 }).where(inArray(people.id, [1, 4])),
    db.query.people.findMany({ columns: { balance: true } }),
    db.delete(readers).where(eq(readers.person, 1))
  ])).map(result => result.rowsAffected ?? result))
  say(await errorOf(db.batch([db.delete(posts), db.insert(people).values({ email: 'alan@example.com' })])))
  say(await db.$count(posts))
  say(await db.delete(people).where(eq(people.id, 2)).returning({ id: people.id }), await db.$count(posts))
  db.$client.close()
})

// The migrations folder as it was before the second migration.
async function firstOnly () {
  const folder = await mkdtemp('first-')
  await cp('drizzle', folder, { recursive: true })
  const journal = JSON.parse(await readFile(`${folder}/meta/_journal.json`))
  await writeFile(`${folder}/meta/_journal.json`, JSON.stringify({ ...journal, entries: [journal.entries[0]] }))
  return folder
}
