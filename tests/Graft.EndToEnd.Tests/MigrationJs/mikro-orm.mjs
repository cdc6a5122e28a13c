import { EntitySchema, MikroORM } from '@mikro-orm/libsql'

export async function mikroOrm ({ path }, insertRows) {
  await updateSchema(path, { type: 'string', nullable: true })
  await insertRows()
  await updateSchema(path, { type: 'string', default: 'anonymous' })
}

async function updateSchema (dbName, name) {
  const id = { type: 'number', primary: true }
  const email = { type: 'string', nullable: true, unique: true }
  const entities = [
    new EntitySchema({ name: 'Author', properties: { id, name, email } }),
    new EntitySchema({
      name: 'Book',
      properties: { id, title: { type: 'string' }, author: { kind: 'm:1', entity: 'Author', deleteRule: 'cascade' } }
    })
  ]
  const orm = await MikroORM.init({ dbName, entities })
  try {
    await orm.schema.updateSchema()
  } finally {
    await orm.close()
  }
}
