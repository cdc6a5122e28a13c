import Database from 'libsql'
import { DataSource, EntitySchema, TableColumn } from 'typeorm'

const nullable = { type: 'varchar', nullable: true }
const required = { type: 'varchar', default: 'anonymous' }

export async function typeOrmSynchronize ({ path }, insertRows) {
  await using(path, nullable, [], source => source.synchronize())
  await insertRows()
  await using(path, required, [], source => source.synchronize())
}

export async function typeOrmMigration ({ path }, insertRows) {
  class RequireName1700000000000 {
    up (runner) {
      const column = new TableColumn({ name: 'name', type: 'varchar', default: "'anonymous'" })
      return runner.changeColumn('author', 'name', column)
    }
  }

  await using(path, nullable, [], source => source.synchronize())
  await insertRows()
  await using(path, required, [RequireName1700000000000], source => source.runMigrations())
}

async function using (database, name, migrations, action) {
  const id = { type: 'integer', primary: true, generated: true }
  const entities = [
    new EntitySchema({ name: 'author', columns: { id, name, email: { ...nullable, unique: true } } }),
    new EntitySchema({
      name: 'book',
      columns: { id, title: { type: 'varchar' } },
      relations: {
        author: { type: 'many-to-one', target: 'author', joinColumn: { name: 'author_id' }, onDelete: 'CASCADE' }
      }
    })
  ]
  const source = new DataSource({ type: 'better-sqlite3', driver: Database, database, entities, migrations })
  await source.initialize()
  try {
    await action(source)
  } finally {
    await source.destroy()
  }
}
