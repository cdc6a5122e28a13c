import assert from 'node:assert/strict'
import { createClient } from '@libsql/client'

// Runs 100 concurrent read-modify-write transactions over each transport, spread over all nodes, without retries.
const addresses = process.argv.slice(2)

async function setWriteLock (value) {
  const response = await fetch(`http://${addresses[0]}/api/v1/settings`, {
    method: 'POST',
    headers: { 'Content-Type': 'application/json' },
    body: JSON.stringify({ write_lock: value })
  })
  assert.ok(response.ok, await response.text())
}

// No holder may yield on a slow machine.
await setWriteLock('10m')
try {
  for (const scheme of ['http', 'ws']) {
    const clients = addresses.map(address => createClient({ url: `${scheme}://${address}` }))
    await clients[0].execute('CREATE TABLE counter AS SELECT 0 AS n')
    await Promise.all(Array.from({ length: 100 }, async (_, i) => {
      const transaction = await clients[i % clients.length].transaction('write')
      const { rows: [{ n }] } = await transaction.execute('SELECT n FROM counter')
      await transaction.execute({ sql: 'UPDATE counter SET n = ?', args: [n + 1] })
      await transaction.commit()
    }))
    assert.equal((await clients[0].execute('SELECT n FROM counter')).rows[0].n, 100)
    await clients[0].execute('DROP TABLE counter')
  }
} finally {
  await setWriteLock('5s')
}

console.log('All of it went.')
process.exit(0)
