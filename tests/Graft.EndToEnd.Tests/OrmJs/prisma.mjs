import { readFile } from 'node:fs/promises'
import { createClient } from '@libsql/client'
import { PrismaLibSql } from '@prisma/adapter-libsql'
import { compare } from './compare.mjs'
import { Prisma, PrismaClient } from './prisma/client.cjs'

await compare(async (url, say) => {
  // The output of `prisma migrate diff`. The second migration rebuilds tables that other tables reference.
  const client = createClient({ url })
  await client.executeMultiple(await readFile('prisma/1-first.sql', 'utf8'))
  await client.batch([
    'INSERT INTO Person(email) VALUES (\'old@example.com\')',
    'INSERT INTO Post(title, createdAt, authorId) VALUES (\'old\', \'2026-01-01T00:00:00.000+00:00\', 1)'
  ], 'write')
  await client.executeMultiple(await readFile('prisma/2-second.sql', 'utf8'))
  client.close()

  const db = new PrismaClient({ adapter: new PrismaLibSql({ url }) })
  say(await db.post.findMany({ include: { author: true, tags: true } }))
  const createdAt = new Date(Date.UTC(2026, 0, 2, 3, 4, 5, 678))
  const maths = { name: 'maths' }
  say(await db.person.create({
    data: {
      email: 'ada@example.com',
      balance: 2n ** 40n,
      posts: {
        create: [
          {
            title: 'Notes',
            createdAt,
            price: '12.5',
            picture: Buffer.from([0, 255]),
            more: { pages: [1, null] },
            tags: { create: maths }
          },
          { title: 'Letters', createdAt, tags: { connectOrCreate: { where: maths, create: maths } } }
        ]
      }
    },
    include: { posts: { include: { tags: true } } }
  }))
  say(await db.person.createMany({ data: [{ email: 'grace@example.com' }, { email: 'alan@example.com' }] }))
  say(await db.tag.createManyAndReturn({ data: [{ name: 'a' }, { name: 'b' }] }))
  for (const email of ['grace@example.com', 'new@example.com']) {
    say(await db.person.upsert({ where: { email }, create: { email }, update: { balance: { increment: 5 } } }))
  }

  say(await db.post.update({
    where: { id: 2 },
    data: { isPublic: true, tags: { set: [{ name: 'a' }, { name: 'b' }] } },
    include: { tags: true }
  }))
  say(await db.post.updateMany({ where: { author: { email: { endsWith: 'example.com' } } }, data: { price: 3 } }))

  say(await db.post.findMany({
    where: { OR: [{ title: { contains: 'ot' } }, { tags: { some: maths } }], createdAt: { gte: createdAt } },
    orderBy: [{ author: { email: 'desc' } }, { id: 'desc' }],
    select: { title: true, createdAt: true, price: true, more: true, _count: { select: { tags: true } } },
    take: 5
  }))
  say(await db.post.aggregate({ _sum: { price: true }, _max: { createdAt: true }, _count: true }))
  say(await db.post.groupBy({ by: ['authorId'], _count: { _all: true }, orderBy: { authorId: 'asc' } }))
  say(await db.person.findMany({ cursor: { id: 2 }, skip: 1, take: 2, orderBy: { id: 'asc' } }))
  say(await db.person.findUnique({ where: { id: 99 } }))
  say(await db.$queryRaw`SELECT email, balance FROM Person WHERE id IN (${Prisma.join([1, 2])}) ORDER BY id`)
  say(await db.$executeRaw`UPDATE Person SET balance = balance + ${1} WHERE id = 1`)

  say(await db.$transaction([
    db.person.update({ where: { id: 1 }, data: { balance: { decrement: 1 } } }),
    db.person.count()
  ]))
  say(await db.$transaction(async transaction => {
    const { balance } = await transaction.person.findUniqueOrThrow({ where: { id: 3 } })
    await transaction.person.update({ where: { id: 3 }, data: { balance: balance - 2n } })
    const { id } = await transaction.post.create({ data: { title: 'within', createdAt, authorId: 3 } })
    return [id, await transaction.post.count()]
  }))
  say(await db.$transaction(async transaction => {
    await transaction.post.deleteMany()
    throw new Error('I have changed my mind.')
  }).catch(error => error.message))
  for (const wrong of [
    () => db.person.create({ data: { email: 'ada@example.com' } }),
    () => db.post.create({ data: { title: 'nobody has written it', authorId: 99 } }),
    () => db.person.update({ where: { id: 99 }, data: { email: 'x' } }),
    () => db.$transaction([db.post.deleteMany(), db.person.create({ data: { email: 'ada@example.com' } })])
  ]) {
    say(await wrong().then(() => 'It went.', told))
  }

  say(await db.person.delete({ where: { email: 'ada@example.com' } }))
  say(await db.post.findMany({ include: { tags: true } }))
  await db.$disconnect()
})

// Over the network, the libSQL client omits the error number from which Prisma identifies the constraint, so the code
// differs.
function told ({ name, code, message }) {
  const [constraint] = /\w+( key)? constraint/i.exec(message) ?? []
  return constraint ? [name, constraint.toLowerCase()] : [name, code, message]
}
