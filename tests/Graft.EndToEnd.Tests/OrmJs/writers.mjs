// In one transaction, each writer reads a total, adds 1, and records its own sequence number. The two writers of each
// kind share a total. They run until all killed nodes are back.
import assert from 'node:assert/strict'
import { existsSync } from 'node:fs'
import { setTimeout } from 'node:timers/promises'
import { createClient } from '@libsql/client'
import { LibsqlDialect } from '@libsql/kysely-libsql'
import { PrismaLibSql } from '@prisma/adapter-libsql'
import { eq } from 'drizzle-orm'
import { drizzle } from 'drizzle-orm/libsql'
import { integer, sqliteTable, text } from 'drizzle-orm/sqlite-core'
import { Kysely } from 'kysely'
import { clear } from './compare.mjs'
import { PrismaClient } from './prisma/client.cjs'

const account = sqliteTable('account', { kind: text().primaryKey(), total: integer().notNull() })
const entry = sqliteTable('entry', { writer: text().notNull(), number: integer().notNull() })

// Prisma gives a transaction 5 s by default, and waiting for another writer's lock can take longer.
const prismaLimits = { maxWait: 600_000, timeout: 600_000 }

// For each kind of writer: the function that writes, and the function that closes the connection.
const kinds = {
  client (url) {
    const client = createClient({ url })
    return [async (writer, number) => {
      const transaction = await client.transaction('write')
      try {
        const { rows: [{ total }] } = await transaction.execute("SELECT total FROM account WHERE kind = 'client'")
        await transaction.batch([
          { sql: "UPDATE account SET total = ? WHERE kind = 'client'", args: [total + 1] },
          { sql: 'INSERT INTO entry VALUES (?, ?)', args: [writer, number] }
        ])
        await transaction.commit()
      } finally {
        transaction.close()
      }
    }, () => client.close()]
  },
  batch (url) {
    const client = createClient({ url })
    return [(writer, number) => client.batch([
      "UPDATE account SET total = total + 1 WHERE kind = 'batch'",
      { sql: 'INSERT INTO entry VALUES (?, ?)', args: [writer, number] }
    ], 'write'), () => client.close()]
  },
  migration (url) {
    const client = createClient({ url })
    return [(writer, number) => client.migrate([
      'CREATE TABLE new_step(id INTEGER PRIMARY KEY, kind TEXT REFERENCES account)',
      'INSERT INTO new_step SELECT * FROM step',
      "INSERT INTO new_step(kind) VALUES ('migration')",
      'DROP TABLE step',
      'ALTER TABLE new_step RENAME TO step',
      "UPDATE account SET total = (SELECT count(*) FROM step) WHERE kind = 'migration'",
      { sql: 'INSERT INTO entry VALUES (?, ?)', args: [writer, number] }
    ]), () => client.close()]
  },
  drizzle (url) {
    const db = drizzle({ connection: { url } })
    return [(writer, number) => db.transaction(async transaction => {
      const [{ total }] = await transaction.select().from(account).where(eq(account.kind, 'drizzle'))
      await transaction.insert(entry).values({ writer, number })
      await transaction.update(account).set({ total: total + 1 }).where(eq(account.kind, 'drizzle'))
    }), () => db.$client.close()]
  },
  kysely (url) {
    const db = new Kysely({ dialect: new LibsqlDialect({ url }) })
    return [(writer, number) => db.transaction().execute(async transaction => {
      const { total } = await transaction.selectFrom('account').select('total').where('kind', '=', 'kysely')
        .executeTakeFirstOrThrow()
      await transaction.insertInto('entry').values({ writer, number }).execute()
      await transaction.updateTable('account').set({ total: total + 1 }).where('kind', '=', 'kysely').execute()
    }), () => db.destroy()]
  },
  prisma (url) {
    const db = new PrismaClient({ adapter: new PrismaLibSql({ url }) })
    return [(writer, number) => db.$transaction(async transaction => {
      const [{ total }] = await transaction.$queryRaw`SELECT total FROM account WHERE kind = 'prisma'`
      await transaction.$executeRaw`INSERT INTO entry VALUES (${writer}, ${number})`
      await transaction.$executeRaw`UPDATE account SET total = ${total + 1} WHERE kind = 'prisma'`
    }, prismaLimits), () => db.$disconnect()]
  }
}

// The errors that these libraries report for a lost or failed connection. The transaction may have been committed.
const lost = /fetch failed|ECONN|socket hang up|HRANA_(WEBSOCKET|CLOSED)_ERROR|STREAM_EXPIRED|OUTCOME_UNKNOWN/

const urls = process.argv.slice(2).map(address => `http://${address}`)
const errors = {}
await clear(urls[0])
const first = createClient({ url: urls[0] })
await first.batch([
  'CREATE TABLE account(kind TEXT PRIMARY KEY, total INTEGER NOT NULL)',
  'CREATE TABLE step(id INTEGER PRIMARY KEY, kind TEXT REFERENCES account)',
  'CREATE TABLE entry(writer TEXT NOT NULL, number INTEGER NOT NULL, PRIMARY KEY (writer, number))',
  ...Object.keys(kinds).map(kind => ({ sql: 'INSERT INTO account VALUES (?, 0)', args: [kind] }))
], 'write')

const written = Object.fromEntries(await Promise.all(Object.keys(kinds).flatMap((kind, i) =>
  ['http', 'ws'].map((scheme, j) => write(kind, scheme, i + j)))))
console.log(written, errors)
for (const url of urls) {
  const client = createClient({ url })
  const { rows } = await client.execute(
    'SELECT writer, count(*) AS n, min(number) AS low, max(number) AS high FROM entry GROUP BY writer')
  assert.deepEqual(
    Object.fromEntries(rows.map(({ writer, n, low, high }) => [writer, [n, low, high]])),
    Object.fromEntries(Object.entries(written).map(([writer, n]) => [writer, [n, 1, n]])))
  const totals = await client.execute('SELECT kind, total FROM account')
  for (const { kind, total } of totals.rows) {
    assert.equal(total, written[`${kind} over http`] + written[`${kind} over ws`], kind)
  }
}

await clear(urls[0])
console.log('All of it went.')
process.exit(0)

async function write (kind, scheme, node) {
  const writer = `${kind} over ${scheme}`
  const open = () => kinds[kind](urls[node++ % urls.length].replace('http', scheme))
  let [run, close] = open()
  let number = 0
  for (let more = 3; more > 0; more -= existsSync('all-up') ? 1 : 0) {
    number++
    for (let isWritten = false, mayBeWritten = false; !isWritten;) {
      try {
        await run(writer, number)
        isWritten = true
      } catch (error) {
        const said = textOf(error)
        errors[said] = (errors[said] ?? 0) + 1
        if (said.includes('UNIQUE constraint failed: entry')) {
          assert.ok(mayBeWritten, `${writer} has written ${number} once, and it was there already.`)
          isWritten = true
        } else if (!said.includes('SQLITE_BUSY')) {
          assert.match(said, lost)
          mayBeWritten = true
          await close();
          [run, close] = open()
        }

        await setTimeout(20 * Math.random())
      }
    }
  }

  await close()
  return [writer, number]
}

function textOf (error) {
  const all = []
  for (let each = error; each; each = each.cause) {
    all.push(`${each.code ?? each.name}: ${each.message}`)
  }

  return all.join(' < ')
}
