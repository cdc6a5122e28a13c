import { EntitySchema, MikroORM } from '@mikro-orm/libsql'

export async function mikroOrm ({ path }, insertRows) {
  await updateSchema(path, { type: 'string', nullable: true })
  await insertRows()
  await updateSchema(path, { type: 'string', default: 'anonymous' })
}

async function updateSchema (dbName, name) {
  const id = { type: 'number', primary: true }
  const email = { type: 'string', nullable: true, unique: true }
  const Author = new EntitySchema({ name: 'Author', properties: { id, name, email } })
  const author = { kind: 'm:1', entity: () => Author, deleteRule: 'cascade' }
  const Book = new EntitySchema({ name: 'Book', properties: { id, title: { type: 'string' }, author } })
  const orm = await MikroORM.init({ dbName, entities: [Author, Book] })
  try {
    await orm.schema.update()
  } finally {
    await orm.close()
  }
}
