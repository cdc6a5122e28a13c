// Times queries on a local file. See the script "run" for the usage.
const { createClient } = require("@libsql/client");

async function main(file, ...queries) {
  const client = createClient({ url: `file:${file}` });
  for (const sql of queries) {
    await client.execute(sql);
    const [cpu, start] = [process.cpuUsage(), performance.now()];
    const { rows } = await client.execute(sql);
    const [ms, { user, system }] = [performance.now() - start, process.cpuUsage(cpu)];
    console.log(JSON.stringify({ ms, cpuMs: (user + system) / 1000, result: rows.map((row) => row[0]).join() }));
  }
}

main(...process.argv.slice(2));
