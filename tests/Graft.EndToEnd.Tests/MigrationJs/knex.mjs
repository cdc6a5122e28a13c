import createKnex from 'knex'
import BetterSqlite3 from 'knex/lib/dialects/better-sqlite3/index.js'
import Database from 'libsql'

class Libsql extends BetterSqlite3 {
  _driver () { return Database }
}

const migrations = {
  create: db => db.schema
    .createTable('author', table => {
      table.increments('id')
      table.string('name')
      table.string('email').unique()
    })
    .createTable('book', table => {
      table.increments('id')
      table.string('title').notNullable()
      table.integer('author_id').notNullable().references('author.id').onDelete('CASCADE')
    }),
  require_name: db => db.schema.alterTable('author', table => {
    table.string('name').notNullable().defaultTo('anonymous').alter()
  })
}

export async function knex ({ isLocal, path }, insertRows) {
  const db = createKnex({ client: Libsql, connection: { filename: path }, useNullAsDefault: true })
  const migrationSource = {
    getMigrations: async () => Object.keys(migrations),
    getMigrationName: name => name,
    getMigration: async name => ({ up: migrations[name], down: async () => {} })
  }
  try {
    // Knex rebuilds the table in a transaction, where it can't turn foreign keys off. In a local file, that deletes the
    // books unless they are off already. In a cluster, DROP TABLE doesn't cascade.
    if (isLocal) {
      await db.raw('PRAGMA foreign_keys = OFF')
    }

    await db.migrate.up({ migrationSource })
    await insertRows()
    await db.migrate.latest({ migrationSource })
  } finally {
    await db.destroy()
  }
}
