import assert from 'node:assert/strict'
import http from 'node:http'
import { buffer, text } from 'node:stream/consumers'
import { BackupApiClient, DataApiClient, StatusApiClient } from 'rqlite-js'

const hosts = process.argv.slice(2)
const agent = { httpAgent: new http.Agent({ keepAlive: true }) }
const client = new DataApiClient(hosts, agent)

// SQL errors are returned in the results. Any other error throws.
async function done (answer) {
  const results = await answer
  assert.equal(results.getFirstError(), undefined)
  return results
}

await done(client.execute('CREATE TABLE tea (id INTEGER NOT NULL PRIMARY KEY, name TEXT, grams REAL)'))
const inserted = await done(client.execute('INSERT INTO tea(name, grams) VALUES("sencha", 2.5)'))
assert.equal(inserted.get(0).getLastInsertId(), 1)
assert.equal(inserted.get(0).getRowsAffected(), 1)

// The client writes through only one host, so create a separate client for each node.
for (const host of hosts) {
  await done(new DataApiClient(host, agent).execute([['INSERT INTO tea(name, grams) VALUES(?, ?)', `by ${host}`, 3]]))
}

const both = await done(client.execute(['UPDATE tea SET grams = 4 WHERE grams = 3', 'DELETE FROM tea WHERE id = 1'], { transaction: true }))
assert.deepEqual([both.get(0).getRowsAffected(), both.get(1).getRowsAffected()], [hosts.length, 1])

const failed = await client.execute(['INSERT INTO tea(name) VALUES("lost")', 'INSERT INTO coffee(name) VALUES("none")'], { transaction: true })
assert.equal(failed.hasError(), true)
assert.equal(failed.getFirstError().message, 'no such table: coffee')

for (const level of ['none', 'weak', 'linearizable', 'strong']) {
  // With level none, the client cycles through all hosts.
  for (const _ of hosts) {
    const rows = await done(client.query('SELECT name, grams FROM tea ORDER BY id', { level }))
    if (level !== 'none') {
      assert.deepEqual(rows.toArray(), hosts.map(host => ({ name: `by ${host}`, grams: 4 })))
    }
  }
}

const two = await done(client.query(['SELECT count(*) AS n FROM tea', ['SELECT name FROM tea WHERE id = ?', 2]], { level: 'strong' }))
assert.deepEqual(two.toArray(), [{ n: hosts.length }, { name: `by ${hosts[0]}` }])
const raw = await client.query('SELECT 1', { raw: true })
assert.equal(raw.status, 200)

const backups = new BackupApiClient(hosts, agent)
const file = await buffer(await backups.backup())
assert.equal(file.subarray(0, 15).toString(), 'SQLite format 3')
await text(await backups.load('CREATE TABLE loaded(x); INSERT INTO loaded VALUES (1), (2);'))
assert.equal((await done(client.query('SELECT count(*) AS n FROM loaded'))).get(0).get('n'), 2)

const states = await new StatusApiClient(hosts, agent).statusAllHosts()
assert.equal(states.length, hosts.length)
for (const { response } of states) {
  assert.equal(response.body.store.nodes.length, hosts.length)
}

console.log('All of it went.')
process.exit(0)
