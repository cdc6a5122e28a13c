import sqlite3 from '@libsql/sqlite3'
import Database from 'libsql'
import { DataTypes, Sequelize } from 'sequelize'

// The package sqlite3 downloads or compiles its binary during installation. For the local file, this class provides
// the part of its interface that Sequelize uses.
class LocalDatabase {
  constructor (path, mode, opened) {
    this.database = new Database(path)
    queueMicrotask(() => opened(null))
  }

  serialize (action) { action() }

  close (closed) {
    this.database.close()
    closed?.(null)
  }

  run (sql, parameters, done) { this.all(sql, parameters, done) }

  all (sql, parameters = [], done = () => {}) {
    let rows = []
    try {
      const statement = this.database.prepare(sql)
      rows = statement.reader ? statement.all(parameters) : (statement.run(parameters), [])
    } catch (error) {
      return done.call({}, error)
    }

    done.call({}, null, rows)
  }
}

// @libsql/sqlite3 returns read-only rows, but Sequelize modifies the rows that describe an index.
class RemoteDatabase extends sqlite3.Database {
  all (sql, parameters, done) {
    if (!done) [parameters, done] = [[], parameters]
    return super.all(sql, parameters, function (error, rows) {
      done.call(this, error, rows?.map(row => ({ ...row })))
    })
  }
}

export async function sequelize ({ isLocal, socket }, insertRows) {
  const dialectModule = { ...sqlite3, Database: isLocal ? LocalDatabase : RemoteDatabase }
  const db = new Sequelize({ dialect: 'sqlite', dialectModule, storage: socket, logging: false })
  const options = { freezeTableName: true, timestamps: false }
  const email = { type: DataTypes.STRING, unique: true }
  const author = db.define('author', { name: DataTypes.STRING, email }, options)
  const book = db.define('book', { title: DataTypes.STRING }, options)
  book.belongsTo(author, { foreignKey: 'author_id', onDelete: 'CASCADE' })
  try {
    await db.sync()
    await insertRows()
    if (!isLocal && (await author.findAll()).length === 0) {
      throw new Error('findAll returned no rows')
    }

    // changeColumn drops the table with foreign keys on, which in a local file deletes the books. In a cluster, DROP
    // TABLE doesn't cascade.
    if (isLocal) {
      await db.query('PRAGMA foreign_keys = OFF')
    }

    await db.getQueryInterface()
      .changeColumn('author', 'name', { type: DataTypes.STRING, allowNull: false, defaultValue: 'anonymous' })
  } finally {
    await db.close()
  }
}
