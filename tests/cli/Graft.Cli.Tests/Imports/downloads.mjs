// Prints the console's downloads of a query result, and the request with which the console imports the CSV file.
import { readFileSync } from 'node:fs';
import { readSheet, storeSheet } from '../../../../src/server/Graft.Console/Assets/sql/csv.js';
import { toCsv, toInsert, toJson } from '../../../../src/server/Graft.Console/Assets/sql/formats.js';

const [response, schema] = process.argv.slice(2).map(path => JSON.parse(readFileSync(path, 'utf8')));
const { columns, values } = response.results[0];
const table = schema.tables.find(each => each.name === 't');
const generated = table.columns.filter(column => column.generated).map(column => column.name);
const types = table.columns.map(column => column.type);
const csv = toCsv(columns, values, { keepsFormulas: true });
console.log(
  JSON.stringify({
    csv,
    json: toJson(columns, values, types),
    sql: toInsert(columns, values, 't', generated),
    request: storeSheet(readSheet(csv), 't', table).map(({ sql, parameters }) => [sql, ...parameters]),
  }),
);
