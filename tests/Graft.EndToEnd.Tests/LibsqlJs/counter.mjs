import assert from 'node:assert/strict'
import { createClient } from '@libsql/client'

// Runs 100 concurrent read-modify-write transactions over each transport, spread over all nodes. None may need a
// retry unless a node loses its leader, which happens on a busy machine.
const addresses = process.argv.slice(2)
const retries = []

// The query makes the node learn of the latest election.
async function readTerm () {
  await (await fetch(`http://${addresses[0]}/db/query?level=linearizable&timeout=4m&q=SELECT+1`)).text()
  const term = Number(await (await fetch(`http://${addresses[0]}/status?key=store.raft.term`)).json())
  assert.ok(term > 0)
  return term
}

async function increment (client) {
  for (;;) {
    const transaction = await client.transaction('write')
    try {
      const { rows: [{ n }] } = await transaction.execute('SELECT n FROM counter')
      await transaction.execute({ sql: 'UPDATE counter SET n = ?', args: [n + 1] })
      return await transaction.commit()
    } catch (error) {
      assert.equal(error.code, 'SQLITE_BUSY', error)
      retries.push(error.message)
      assert.ok(retries.filter(message => message.includes('database is locked')).length < 100, error)
    } finally {
      transaction.close()
    }
  }
}

async function setWriteLock (value) {
  const response = await fetch(`http://${addresses[0]}/api/v1/settings?timeout=4m`, {
    method: 'POST',
    headers: { 'Content-Type': 'application/json' },
    body: JSON.stringify({ write_lock: value })
  })
  assert.ok(response.ok, await response.text())
}

// Longer than the idle timeout, so no holder yields. A follower's lost release blocks others for this long.
await setWriteLock('1m')
const term = await readTerm()
try {
  for (const scheme of ['http', 'ws']) {
    const clients = addresses.map(address => createClient({ url: `${scheme}://${address}` }))
    await clients[0].execute('CREATE TABLE counter AS SELECT 0 AS n')
    await Promise.all(Array.from({ length: 100 }, (_, i) => increment(clients[i % clients.length])))
    assert.equal((await clients[0].execute('SELECT n FROM counter')).rows[0].n, 100)
    await clients[0].execute('DROP TABLE counter')
  }
} finally {
  await setWriteLock('5s')
}

// A follower can lose contact with the leader without an election.
if (await readTerm() === term) {
  assert.deepEqual(retries.filter(message => !message.includes('or was unreachable')), [])
}

console.log('All of it went.')
process.exit(0)
