// Runs Mastra's vector store on a node and on a local file, and compares the results. Usage: node check.mjs ADDRESS
import assert from "node:assert/strict";
import { rmSync } from "node:fs";

process.env.MASTRA_TELEMETRY_DISABLED = "1";
const { LibSQLVector } = await import("@mastra/libsql");

function open(url) {
  const store = new LibSQLVector({ id: "test", url });

  // If vector_top_k fails, the store only warns, and then scans the table itself.
  store.logger.warn = (message, error) => assert.fail(`${message}: ${error}`);

  // libSQL's index is approximate and randomized, and can miss one of only four rows. The expected results must be
  // exact, so the store scans the local file.
  if (url.startsWith("file:")) store.hasVectorIndex = () => false;
  return store;
}

async function run(url) {
  const indexName = "notes";
  const writer = open(url);
  await writer.createIndex({ indexName, dimension: 3 });
  await writer.createIndex({ indexName, dimension: 3 });
  await writer.upsert({
    indexName,
    ids: ["a", "b", "c", "d"],
    vectors: [[1, 0, 0], [0.8, 0.6, 0], [0, 1, 0.1], [-0.5, 0.1, 1]],
    metadata: [{ tags: ["x"], year: 1 }, { year: 2 }, { tags: ["x", "y"], year: 3 }, { year: 4 }],
  });
  await writer.upsert({ indexName, ids: ["a"], vectors: [[1, 0.1, 0]], metadata: [{ tags: ["x"], year: 5 }] });

  // A new store finds the index in the schema.
  const store = open(url);
  const query = async (options) =>
    (await store.query({ indexName, queryVector: [1, 0.3, 0], topK: 2, ...options })).map((row) => ({
      ...row,
      score: row.score.toFixed(4),
    }));
  const results = [await query({ includeVector: true })];
  assert.ok(url.startsWith("file:") || store.hasVectorIndex(indexName));
  results.push(await query({ filter: { year: { $gt: 2 } } }), await query({ filter: { tags: { $in: ["y"] } } }));
  results.push(await store.upsert({ indexName, vectors: [[1, 2]] }).catch((error) => error.message));
  await store.updateVector({ indexName, id: "d", update: { vector: [1, 0.3, 0] } });
  await store.deleteVector({ indexName, id: "a" });
  results.push(await query(), await store.describeIndex({ indexName }), await store.listIndexes());
  await store.truncateIndex({ indexName });
  results.push(await query());
  await store.deleteIndex({ indexName });
  results.push(await store.listIndexes());
  await Promise.all([writer.close(), store.close()]);
  return results;
}

rmSync("local.db", { force: true });
const results = await run(`http://${process.argv[2]}`);
assert.deepEqual(results, await run("file:local.db"));
assert.deepEqual(results[0].map((row) => row.id), ["a", "b"]);
assert.match(results[3], /expects 3 dimensions but got 2/);
console.log("All checks passed.");
