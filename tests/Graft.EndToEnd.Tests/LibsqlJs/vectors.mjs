// Compares vector search on a node with libSQL on a local file. Usage: node vectors.mjs ADDRESS
import assert from "node:assert/strict";
import { readFileSync, rmSync } from "node:fs";
import { createClient } from "@libsql/client";

const url = `http://${process.argv[2]}`;
rmSync("vectors.db", { force: true });
const [local, graft] = [createClient({ url: "file:vectors.db" }), createClient({ url })];
const rows = async (client, sql, ...args) => (await client.execute({ sql, args })).rows.map((row) => Array.from(row));

let seed = 1;
const random = () => (seed = (seed * 16807) % 2147483647) / 2147483647 - 0.5;
const next = () => JSON.stringify(Array.from({ length: 37 }, random));
const types = { vector32: "F32", vector64: "F64", vector16: "F16", vectorb16: "FB16", vector8: "F8", vector1bit: "F1BIT" };

// libSQL creates the file, with its own indexes, and the node restores it.
for (const [make, type] of Object.entries(types)) {
  await local.batch([
    `CREATE TABLE ${type}(id INTEGER PRIMARY KEY, text, e ${type}_BLOB(37))`,
    `CREATE INDEX ${type}_idx ON ${type}(libsql_vector_idx(e, 'max_neighbors=4')) WHERE id > 5`,
    ...Array.from({ length: 40 }, next).map((text) => ({
      sql: `INSERT INTO ${type}(text, e) VALUES (?, ${make}(?))`,
      args: [text, text],
    })),
  ]);
}

const loaded = await fetch(`${url}/db/load`, { method: "POST", body: readFileSync("vectors.db") });
assert.doesNotMatch(await loaded.text(), /error/);
assert.deepEqual(await rows(graft, "SELECT name FROM sqlite_master WHERE name LIKE '%shadow%'"), []);

for (const [make, type] of Object.entries(types)) {
  // libSQL leaves the padding of an 8-bit vector uninitialized.
  const blob = type === "F8" ? `substr(${make}(text), 1, 37)` : `${make}(text)`;
  const formats = `SELECT hex(${blob}), vector_extract(e), hex(vector32(e)) FROM ${type}`;
  assert.deepEqual(await rows(graft, formats), await rows(local, formats));

  const query = next();
  for (const metric of type === "F1BIT" ? ["cos"] : ["cos", "l2"]) {
    const distances = `SELECT vector_distance_${metric}(e, ${make}(?)) FROM ${type}`;
    const expected = await rows(local, distances, query);
    (await rows(graft, distances, query)).forEach(([distance], i) =>
      assert.ok(Math.abs(distance - expected[i][0]) < 1e-5, `${type} ${metric}: ${distance}, not ${expected[i]}`),
    );
  }

  assert.deepEqual(
    await rows(graft, `SELECT id FROM vector_top_k(?, ${make}(?), ?)`, `${type}_idx`, query, 7),
    await rows(local, `SELECT id FROM ${type} WHERE id > 5 ORDER BY vector_distance_cos(e, ${make}(?)), id LIMIT 7`, query),
  );
  for (const client of [local, graft]) {
    await assert.rejects(
      client.execute(`INSERT INTO ${type}(e) VALUES (${make}('[1, 2]'))`),
      /vector index\(insert\): dimensions are different: 2 != 37/,
    );
  }
}

// A transaction sees its own index and rows, and a typed array is a vector.
const transaction = await graft.transaction("write");
await transaction.execute("CREATE INDEX near ON F32(libsql_vector_idx(e, 'metric=l2'))");
const vector = new Float32Array(JSON.parse(next())).buffer;
const [[id]] = await rows(transaction, "INSERT INTO F32(e) VALUES (?) RETURNING id", vector);
assert.deepEqual(await rows(transaction, "SELECT id FROM vector_top_k('near', ?, 1)", vector), [[id]]);
await transaction.commit();
assert.deepEqual(await rows(graft, "SELECT id FROM vector_top_k('near', ?, 1)", vector), [[id]]);

console.log("All checks passed.");
