// Usage: node run.mjs HOST:PORT [TOOL...]
// Each tool creates the tables author and book, and after rows are inserted makes author.name NOT NULL with a default.
// It does so in a local file and in the cluster, and the two databases must be equal.
import assert from 'node:assert/strict'
import { createClient } from '@libsql/client'
import * as drizzle from './drizzle.mjs'
import * as knex from './knex.mjs'
import * as mikroOrm from './mikro-orm.mjs'
import * as prisma from './prisma.mjs'
import * as sequelize from './sequelize.mjs'
import * as typeOrm from './typeorm.mjs'

const [address, ...selected] = process.argv.slice(2)

// prismaMigrate comes first, because it rejects a database with any table, and sqlite_sequence can't be dropped.
const tools = Object.entries({ ...prisma, ...drizzle, ...knex, ...mikroOrm, ...sequelize, ...typeOrm })
  .filter(([name]) => selected.length === 0 || selected.includes(name))
const authors = [[1, 'ann'], [2, 'bob'], [7, 'eve']]
const books = [[1, 1, 'first'], [2, 1, 'second'], [3, 7, 'third']]

let failures = 0
for (const [name, tool] of tools) {
  try {
    const path = `${name}.db`
    const local = await migrate(tool, { isLocal: true, url: `file:${path}`, path, socket: path })
    const http = `http://${address}`
    const cluster = await migrate(tool, { isLocal: false, url: http, path: http, socket: `ws://${address}` })
    assert.deepEqual(cluster, local)
    console.log(`${name}: ok`)
  } catch (error) {
    failures++
    console.log(`${name}:`, error)
  }
}

console.log(failures === 0 && tools.length > 0 ? 'All tools match.' : `${failures} of ${tools.length} tools failed.`)
process.exit(failures === 0 ? 0 : 1)

// The target has three forms of its location: a URL for @libsql/client, a path for libsql, and one for @libsql/sqlite3.
async function migrate (tool, target) {
  const client = createClient({ url: target.url })
  const rows = async sql => (await client.execute(sql)).rows.map(row => Array.from(row))
  const isRequired = async () => (await rows("PRAGMA table_info('author')")).find(column => column[1] === 'name')[3]
  try {
    const tables = await rows("SELECT name FROM sqlite_schema WHERE type = 'table' AND name NOT LIKE 'sqlite_%'")
    await client.migrate(tables.map(([table]) => `DROP TABLE "${table}"`))

    await tool(target, async () => {
      await client.batch([
        ...authors.map(args => ({ sql: 'INSERT INTO author(id, name) VALUES (?, ?)', args })),
        ...books.map(args => ({ sql: 'INSERT INTO book(id, author_id, title) VALUES (?, ?, ?)', args }))
      ], 'write')
      assert.equal(await isRequired(), 0)
    })

    // The package libsql parses some statements and sends them to a server with the keywords in upper case.
    const schema = await rows(
      "SELECT name, replace(sql, '` on `', '` ON `') FROM sqlite_schema WHERE name NOT LIKE 'sqlite_%' ORDER BY name")
    assert.equal(await isRequired(), 1)
    assert.deepEqual(await rows('SELECT id, name FROM author ORDER BY id'), authors)
    assert.deepEqual(await rows('SELECT id, author_id, title FROM book ORDER BY id'), books)

    // The default, the next ID and the foreign key must work in the changed table.
    await client.execute('INSERT INTO author DEFAULT VALUES')
    await client.execute('DELETE FROM author WHERE id = 1')
    await assert.rejects(client.execute("INSERT INTO book(author_id, title) VALUES (99, 'orphan')"), /FOREIGN KEY/)
    return { schema, authors: await rows('SELECT * FROM author'), books: await rows('SELECT * FROM book') }
  } catch (error) {
    throw new Error(`failed on ${target.url}`, { cause: error })
  } finally {
    client.close()
  }
}
