import assert from 'node:assert/strict'
import { createClient } from '@libsql/client'

// Runs a script against a SQLite file and against each address. The output must be identical.
export async function compare (run) {
  const told = await tell('file:plain.db', run)
  assert.ok(told.length > 10)
  for (const url of process.argv.slice(2)) {
    assert.deepEqual(await tell(url, run), told, `${url} has answered otherwise than SQLite`)
  }

  console.log('All of it went.')
  process.exit(0)
}

// Returns a statement's error message without the driver-specific prefix.
export async function errorOf (promise) {
  try {
    await promise
  } catch (thrown) {
    let error = thrown
    while (!error.code?.startsWith('SQLITE_') && error.cause) {
      error = error.cause
    }

    return `${/^[A-Z]+_[A-Z]+/.exec(error.code)}: ${error.message.replace(/^(SQLITE_\w+: |SQLite error: )+/, '')}`
  }

  throw new Error('It went, and should have failed.')
}

async function tell (url, run) {
  await clear(url)
  const told = []
  await run(url, (...all) => told.push(all))
  await clear(url)
  return told
}

export async function clear (url) {
  const client = createClient({ url })
  const found = await client.execute(
    `SELECT type, name FROM sqlite_schema WHERE type IN ('table', 'view') AND name NOT LIKE 'sqlite_%'
    ORDER BY type DESC`)
  await client.migrate(found.rows.map(({ type, name }) => `DROP ${type} "${name}"`))
  client.close()
}
