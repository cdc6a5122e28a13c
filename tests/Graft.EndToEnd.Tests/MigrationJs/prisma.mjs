// The prisma command downloads a native schema engine that opens only files. This is the WebAssembly build of the same
// engine, which connects through a driver adapter.
import { readFile } from 'node:fs/promises'
import { PrismaLibSql } from '@prisma/adapter-libsql'
import { bindMigrationAwareSqlAdapterFactory } from '@prisma/driver-adapter-utils'
import * as bindings from '@prisma/schema-engine-wasm/schema_engine_bg'

const wasm = await readFile('node_modules/@prisma/schema-engine-wasm/schema_engine_bg.wasm')
const { instance } = await WebAssembly.instantiate(wasm, { './schema_engine_bg.js': bindings })
bindings.__wbg_set_wasm(instance.exports)
instance.exports.__wbindgen_start()

const filters = { externalTables: [], externalEnums: [] }
const versions = ['String?', 'String @default("anonymous")'].map(name => `
  datasource db {
    provider = "sqlite"
  }

  model author {
    id    Int     @id @default(autoincrement())
    name  ${name}
    email String? @unique
    books book[]
  }

  model book {
    id        Int    @id @default(autoincrement())
    title     String
    author_id Int
    author    author @relation(fields: [author_id], references: [id], onDelete: Cascade)
  }`)
const schemaOf = content => ({ files: [{ path: 'schema.prisma', content }] })

export async function prismaPush ({ url }, insertRows) {
  const push = async content => (await connect(url)).schemaPush({ force: true, schema: schemaOf(content), filters })
  await push(versions[0])
  await insertRows()
  await push(versions[1])
}

export async function prismaMigrate ({ url }, insertRows) {
  const engine = await connect(url)
  const migrationDirectories = []
  const lockfile = { path: 'migration_lock.toml', content: 'provider = "sqlite"' }
  const migrationsList = { baseDir: 'migrations', lockfile, shadowDbInitScript: '', migrationDirectories }
  for (const [number, content] of versions.entries()) {
    const from = number === 0 ? { tag: 'empty' } : { tag: 'schemaDatamodel', ...schemaOf(versions[number - 1]) }
    const to = { tag: 'schemaDatamodel', ...schemaOf(content) }
    const { stdout: migrationScript } = await engine.diff({ from, to, script: true, exitCode: null, filters })
    migrationDirectories.push({
      path: `${number}_v`,
      migrationFile: { path: 'migration.sql', content: { tag: 'ok', value: migrationScript } }
    })
    await engine.applyMigrations({ migrationsList, filters })
    if (number === 0) {
      await insertRows()
    }
  }
}

function connect (url) {
  const adapter = bindMigrationAwareSqlAdapterFactory(new PrismaLibSql({ url }))
  return bindings.SchemaEngine.new({ datamodels: [['schema.prisma', versions[0]]] }, () => {}, adapter)
}
