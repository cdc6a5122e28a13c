import { LibsqlDialect } from '@libsql/kysely-libsql'
import { Kysely, sql } from 'kysely'
import { jsonArrayFrom, jsonObjectFrom } from 'kysely/helpers/sqlite'
import { Migrator } from 'kysely/migration'
import { compare, errorOf } from './compare.mjs'

const migrations = {
  '1 first': {
    async up (db) {
      await db.schema.createTable('person')
        .addColumn('id', 'integer', column => column.primaryKey().autoIncrement())
        .addColumn('name', 'text', column => column.notNull().unique())
        .addColumn('born', 'text', column => column.defaultTo(sql`CURRENT_TIMESTAMP`))
        .execute()
      await db.schema.createTable('pet')
        .addColumn('id', 'integer', column => column.primaryKey())
        .addColumn('owner', 'integer', column => column.references('person.id').onDelete('cascade').notNull())
        .addColumn('kind', 'text', column => column.check(sql`kind IN ('cat', 'dog')`))
        .execute()
    },
    async down (db) {
      await db.schema.dropTable('pet').execute()
      await db.schema.dropTable('person').execute()
    }
  },
  '2 second': {
    async up (db) {
      await db.schema.alterTable('person').addColumn('age', 'real').execute()
      await db.schema.alterTable('person').renameColumn('born', 'since').execute()
      await db.schema.createIndex('pet_by_owner').on('pet').columns(['owner', 'kind']).execute()
      await db.schema.createView('cat').as(db.selectFrom('pet').selectAll().where('kind', '=', 'cat')).execute()
    },
    async down (db) {
      await db.schema.dropView('cat').execute()
      await db.schema.dropIndex('pet_by_owner').execute()
      await db.schema.alterTable('person').renameColumn('since', 'born').execute()
      await db.schema.alterTable('person').dropColumn('age').execute()
    }
  },
  '3 wrong': { up: db => sql`ALTER TABLE nowhere ADD COLUMN a`.execute(db) }
}

await compare(async (url, say) => {
  const db = new Kysely({ dialect: new LibsqlDialect({ url }) })
  const migrator = new Migrator({ db, provider: { getMigrations: async () => migrations } })
  const went = async ({ results, error }) => say(results, error && await errorOf(Promise.reject(error)))
  await went(await migrator.migrateTo('2 second'))
  await went(await migrator.migrateDown())
  await went(await migrator.migrateToLatest())
  await went(await migrator.migrateTo('2 second'))
  say(await db.introspection.getTables())

  say(await db.insertInto('person').values([{ name: 'Ada', since: '1815' }, { name: 'Grace', since: '1906' }])
    .returningAll().execute())
  say(await db.insertInto('pet').values({ owner: 1, kind: 'cat' }).executeTakeFirst())
  say(await errorOf(db.insertInto('person').values({ name: 'Ada' }).execute()))
  say(await errorOf(db.insertInto('pet').values({ owner: 9, kind: 'cat' }).execute()))
  say(await errorOf(db.insertInto('pet').values({ owner: 1, kind: 'fish' }).execute()))
  say(await errorOf(db.insertInto('person').values({ name: null }).execute()))
  say(await errorOf(sql`SELECT missing FROM person`.execute(db)))
  say(await db.insertInto('person').values({ name: 'Ada', age: 36 })
    .onConflict(conflict => conflict.column('name').doUpdateSet(found => ({ age: found.ref('excluded.age') })))
    .returning(['id', 'age']).executeTakeFirst())

  say(await db.selectFrom('person').select(person => [
    'name',
    jsonArrayFrom(person.selectFrom('pet').select(['pet.id', 'kind']).whereRef('owner', '=', 'person.id')).as('pets'),
    jsonObjectFrom(person.selectFrom('cat').select('cat.id').whereRef('owner', '=', 'person.id')).as('cat')
  ]).orderBy('name').execute())
  say(await db.with('old', old => old.selectFrom('person').selectAll().where('age', '>', 30))
    .selectFrom('old').innerJoin('pet', 'pet.owner', 'old.id')
    .select(({ fn }) => ['old.name', fn.countAll().as('pets')]).groupBy('old.name').execute())
  const bytes = new Uint8Array([0, 255])
  say((await sql`SELECT ${'text'} AS a, ${1.5} AS b, ${null} AS c, ${bytes} AS d, typeof(${7n}) AS e`.execute(db)).rows)

  say(await db.transaction().execute(async transaction => {
    const { id } = await transaction.insertInto('person').values({ name: 'Alan', since: '1912' })
      .returning('id').executeTakeFirstOrThrow()
    const pets = await transaction.insertInto('pet').values([{ owner: id, kind: 'dog' }, { owner: id, kind: 'cat' }])
      .executeTakeFirst()
    const failed = await errorOf(transaction.insertInto('person').values({ name: 'Alan' }).execute())
    const updated = await transaction.updateTable('person').set({ age: 41 }).where('id', '=', id).executeTakeFirst()
    return [id, pets, failed, updated, await transaction.selectFrom('pet').selectAll().execute()]
  }))
  say(await errorOf(db.transaction().execute(async transaction => {
    await transaction.deleteFrom('person').execute()
    await transaction.insertInto('pet').values({ owner: 1 }).execute()
  })))

  // Kysely supports savepoints but this dialect doesn't, so use raw SQL.
  const open = await db.startTransaction().execute()
  await open.deleteFrom('pet').where('kind', '=', 'dog').execute()
  await sql`SAVEPOINT before`.execute(open)
  await open.deleteFrom('person').execute()
  await sql`ROLLBACK TO before`.execute(open)
  await sql`RELEASE before`.execute(open)
  await open.commit().execute()
  const people = db.selectFrom('person').select(['id', 'name', 'age'])
  const pets = db.selectFrom('pet').selectAll()
  say(await people.execute(), await pets.execute())
  say(await db.deleteFrom('person').where('name', '=', 'Alan').executeTakeFirst(), await pets.execute())
  await db.destroy()
})
