import assert from 'node:assert/strict'
import { createClient } from '@libsql/client'
import { BatchCond, openHttp, openWs } from '@libsql/hrana-client'

const addresses = process.argv.slice(2)

// A write through one node is visible on the others, with every transport.
async function check (url, others) {
  const db = createClient({ url, intMode: 'bigint' })
  await db.migrate([
    'CREATE TABLE old (id INTEGER PRIMARY KEY)',
    'CREATE TABLE child (id INTEGER PRIMARY KEY, parent REFERENCES old)',
    'INSERT INTO old VALUES (1)',
    'INSERT INTO child VALUES (1, 1)',
    'DROP TABLE old',
    'CREATE TABLE old (id INTEGER PRIMARY KEY, name TEXT UNIQUE)',
    'INSERT INTO old VALUES (1, \'one\')'
  ])

  const inserted = await db.execute({ sql: 'INSERT INTO old(name) VALUES (?), (:b)', args: ['two', 'three'] })
  assert.deepEqual([inserted.rowsAffected, inserted.lastInsertRowid], [2, 3n])
  await assert.rejects(db.execute('INSERT INTO old(name) VALUES (\'two\')'), { code: 'SQLITE_CONSTRAINT' })

  const [, read] = await db.batch([
    { sql: 'UPDATE old SET name = $name WHERE id = $id', args: { id: 2n, name: 'zwei' } },
    'SELECT id, name FROM old ORDER BY id'
  ], 'write')
  assert.deepEqual(read.rows.map(row => row.name), ['one', 'zwei', 'three'])

  // The first statement is rolled back when the second fails.
  await assert.rejects(
    db.batch(['DELETE FROM child', 'INSERT INTO nowhere VALUES (1)'], 'write'),
    { name: 'LibsqlBatchError', statementIndex: 1 })

  assert.equal((await db.execute('SELECT count(*) AS n FROM child')).rows[0].n, 1n)

  await db.executeMultiple('CREATE TABLE more (a BLOB); INSERT INTO more VALUES (x\'00ff\'); INSERT INTO more VALUES (9e999);')
  const blobs = await db.execute('SELECT a FROM more ORDER BY rowid')
  assert.deepEqual([...new Uint8Array(blobs.rows[0].a)], [0, 255])

  // JSON encodes the value as a string, because clients in other languages can't parse such a large number.
  assert.equal(blobs.rows[1].a, 'Infinity')

  for (const other of others) {
    const reader = createClient({ url: other })
    assert.equal((await reader.execute('SELECT count(*) AS n FROM old')).rows[0].n, 3)
    reader.close()
  }

  // Many concurrent requests over few connections.
  await Promise.all(Array.from({ length: 40 }, (_, i) => db.batch([
    { sql: 'INSERT INTO old(name) VALUES (?)', args: [`many ${i}`] },
    { sql: 'INSERT INTO more VALUES (?)', args: [i] }
  ], 'write')))
  assert.equal((await db.execute('SELECT count(*) AS n FROM old WHERE name LIKE \'many%\'')).rows[0].n, 40n)

  await checkTransactions(db)
  await db.batch(['DROP TABLE child', 'DROP TABLE old', 'DROP TABLE more'], 'write')
  db.close()
}

// Interactive transactions.
async function checkTransactions (db) {
  const first = await db.transaction('deferred')
  const name = (await first.execute('SELECT name FROM old WHERE id = 1')).rows[0].name
  await first.execute({ sql: 'UPDATE old SET name = ? WHERE id = 1', args: [`${name}!`] })
  assert.equal((await first.execute('SELECT name FROM old WHERE id = 1')).rows[0].name, 'one!')
  assert.equal((await db.execute('SELECT name FROM old WHERE id = 1')).rows[0].name, 'one')
  await first.rollback()

  // A deferred transaction takes the lock at its first write, which fails if the data that it read has changed.
  const stale = await db.transaction('deferred')
  await stale.execute('SELECT name FROM old WHERE id = 1')
  await db.execute('UPDATE old SET name = \'eins\' WHERE id = 1')
  await assert.rejects(async () => {
    await stale.execute('UPDATE old SET name = \'stale\' WHERE id = 1')
    await stale.commit()
  }, { code: 'SQLITE_BUSY' })
  stale.close()
  assert.equal((await db.execute('SELECT name FROM old WHERE id = 1')).rows[0].name, 'eins')

  const undone = await db.transaction('write')
  await undone.batch(['DELETE FROM child', 'DELETE FROM old'])
  await undone.rollback()

  // Concurrently inserted rows get distinct IDs, so none of these transactions needs a retry.
  await Promise.all(Array.from({ length: 10 }, async (_, i) => {
    const transaction = await db.transaction('write')
    const { lastInsertRowid: parent } = await transaction.execute({ sql: 'INSERT INTO old(name) VALUES (?)', args: [`parent ${i}`] })
    await transaction.batch([1, 2, 3].map(() => ({ sql: 'INSERT INTO child(parent) VALUES (?)', args: [parent] })))
    await transaction.commit()
  }))
  const families = await db.execute('SELECT count(*) AS n FROM child JOIN old ON parent = old.id WHERE name LIKE \'parent%\' GROUP BY parent')
  assert.deepEqual(families.rows.map(row => row.n), Array(10).fill(3n))
}

// Hrana 3 with protobuf, which the client above doesn't request yet.
async function checkNewest (client) {
  assert.equal(await client.getVersion(), 3)
  const stream = client.openStream()
  const batch = stream.batch(true)
  const first = batch.step()
  const row = first.queryRow(['VALUES (?, ?, ?, ?, ?)', [-3n, 'ž', 0.5, null, new Uint8Array([0, 255])]])
  const second = batch.step().condition(BatchCond.ok(first))
  const failed = assert.rejects(second.run('SELECT nothing'), { code: 'SQLITE_ERROR' })
  const third = batch.step().condition(BatchCond.and(batch, [BatchCond.error(second), BatchCond.isAutocommit(batch)]))
  const value = third.queryValue('SELECT 3')
  const fourth = batch.step().condition(BatchCond.not(BatchCond.ok(third))).run('SELECT 4')
  await batch.execute()
  await failed
  assert.deepEqual([(await row).row[0], (await row).row[1], (await row).row[2], (await row).row[3]], [-3, 'ž', 0.5, null])
  assert.deepEqual([...new Uint8Array((await row).row[4])], [0, 255])
  assert.equal((await value).value, 3)
  assert.equal(await fourth, undefined)

  const stored = stream._sqlOwner().storeSql('SELECT :a AS b')
  assert.equal((await stream.queryValue([stored, { a: 'x' }])).value, 'x')
  stored.close()
  const described = await stream.describe('SELECT ?1 AS c')
  assert.deepEqual([described.paramNames, described.columns, described.isReadonly], [['?1'], [{ name: 'c', decltype: undefined }], true])
  assert.equal(await stream.getAutocommit(), true)
  await stream.sequence('SELECT 1; SELECT 2')
  assert.equal((await stream.query('WITH RECURSIVE n(i) AS (VALUES (1) UNION ALL SELECT i+1 FROM n WHERE i < 5000) SELECT i FROM n')).rows.length, 5000)
  stream.close()
  client.close()
}

const urls = addresses.flatMap(address => [`http://${address}`, `ws://${address}`])
for (const url of urls) {
  await check(url, urls.filter(other => other !== url))
}

await checkNewest(openHttp(`http://${addresses[0]}`, undefined, undefined, undefined, 3))
await checkNewest(openWs(`ws://${addresses[1]}`, undefined, 3))

console.log('All of it went.')
process.exit(0)
