// drizzle-kit generate wrote the migrations in drizzle-sqlite and drizzle-turso. The second one leads to the schema in
// drizzle-schema.mjs.
import { execFile } from 'node:child_process'
import { cp, mkdtemp, readFile, writeFile } from 'node:fs/promises'
import { promisify } from 'node:util'
import { drizzle } from 'drizzle-orm/libsql'
import { migrate } from 'drizzle-orm/libsql/migrator'

export const drizzlePushSqlite = kit('sqlite', 'push', '--force')
export const drizzlePushTurso = kit('turso', 'push', '--force')
export const drizzleMigrateSqlite = kit('sqlite', 'migrate')
export const drizzleMigrateTurso = kit('turso', 'migrate')

function kit (dialect, ...command) {
  return async ({ url }, insertRows) => {
    const out = `drizzle-${dialect}`
    const db = drizzle({ connection: { url } })
    await migrate(db, { migrationsFolder: await firstMigration(out) })
    db.$client.close()
    await insertRows()

    const config = { dialect, out, schema: './drizzle-schema.mjs', dbCredentials: { url } }
    await writeFile('drizzle.config.json', JSON.stringify(config))
    const { stdout, stderr } = await promisify(execFile)(
      process.execPath, ['node_modules/drizzle-kit/bin.cjs', ...command, '--config=drizzle.config.json'])

    // push prints the error of a failed statement, but exits with 0.
    if (/error/i.test(stdout + stderr)) {
      throw new Error(stdout + stderr)
    }
  }
}

async function firstMigration (folder) {
  const copy = await mkdtemp('first-')
  await cp(folder, copy, { recursive: true })
  const journal = JSON.parse(await readFile(`${copy}/meta/_journal.json`, 'utf8'))
  await writeFile(`${copy}/meta/_journal.json`, JSON.stringify({ ...journal, entries: journal.entries.slice(0, 1) }))
  return copy
}
