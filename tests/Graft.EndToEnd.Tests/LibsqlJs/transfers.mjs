import assert from 'node:assert/strict'
import { existsSync } from 'node:fs'
import { createClient } from '@libsql/client'

// Transfers money between accounts in read-then-write transactions. Each transfer has an ID, so that a transfer whose
// response was lost is looked up before a retry. Runs until the file all-up signals that the failed node is back.
const clients = process.argv.slice(2).map(address => createClient({ url: `http://${address}` }))
const [accounts, workers] = [20, 4]
let transfers = 0

async function transfer (db, id, from, to) {
  const transaction = await db.transaction('write')
  try {
    const { rows: [{ cents }] } = await transaction.execute({ sql: 'SELECT cents FROM account WHERE id = ?', args: [from] })
    await transaction.batch([
      { sql: 'UPDATE account SET cents = ? WHERE id = ?', args: [cents - 1, from] },
      { sql: 'UPDATE account SET cents = cents + 1 WHERE id = ?', args: [to] },
      { sql: 'INSERT INTO transfer VALUES (?, ?, ?)', args: [id, from, to] }
    ])
    await transaction.commit()
  } finally {
    transaction.close()
  }
}

async function work (worker) {
  let node = worker
  for (let i = 0, more = 3; more > 0; i++, more -= existsSync('all-up') ? 1 : 0) {
    transfers++
    const id = `${worker}-${i}`
    for (let isDone = false; !isDone;) {
      const db = clients[node % clients.length]
      try {
        isDone = (await db.execute({ sql: 'SELECT 1 FROM transfer WHERE id = ?', args: [id] })).rows.length > 0
        if (!isDone) {
          await transfer(db, id, (worker * 7 + i) % accounts, (worker * 7 + i * 3 + 1) % accounts)
          isDone = true
        }
      } catch (error) {
        // Either another transaction won the conflict, or the node is down and the next node knows the outcome.
        node += error.code === 'SQLITE_BUSY' ? 0 : 1
        await new Promise(resolve => setTimeout(resolve, 20 * Math.random()))
      }
    }
  }
}

await clients[0].batch([
  'CREATE TABLE account (id INTEGER PRIMARY KEY, cents INTEGER)',
  'CREATE TABLE transfer (id TEXT PRIMARY KEY, source INTEGER, target INTEGER)',
  ...Array.from({ length: accounts }, (_, id) => ({ sql: 'INSERT INTO account VALUES (?, 1000)', args: [id] }))
], 'write')
await Promise.all(Array.from({ length: workers }, (_, worker) => work(worker)))

// A node may still be starting.
async function read (db, sql) {
  for (;;) {
    try {
      return (await db.execute(sql)).rows
    } catch {
      await new Promise(resolve => setTimeout(resolve, 50))
    }
  }
}

for (const db of clients) {
  const wrong = await read(db, `SELECT id FROM account WHERE cents <> 1000
    - (SELECT count(*) FROM transfer WHERE source = account.id) + (SELECT count(*) FROM transfer WHERE target = account.id)`)
  assert.deepEqual(wrong, [])
  assert.equal((await read(db, 'SELECT count(*) AS n FROM transfer'))[0].n, transfers)
}

process.exit(0)
