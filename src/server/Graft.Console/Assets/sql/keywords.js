// @ts-check
// SQLite's keywords and functions: https://sqlite.org/lang_keywords.html, https://sqlite.org/lang_corefunc.html.

const words = `ABORT ACTION ADD AFTER ALL ALTER ALWAYS ANALYZE AND AS ASC ATTACH AUTOINCREMENT BEFORE BEGIN BETWEEN BY
CASCADE CASE CAST CHECK COLLATE COLUMN COMMIT CONFLICT CONSTRAINT CREATE CROSS CURRENT CURRENT_DATE CURRENT_TIME
CURRENT_TIMESTAMP DATABASE DEFAULT DEFERRABLE DEFERRED DELETE DESC DETACH DISTINCT DO DROP EACH ELSE END ESCAPE EXCEPT
EXCLUDE EXCLUSIVE EXISTS EXPLAIN FAIL FILTER FIRST FOLLOWING FOR FOREIGN FROM FULL GENERATED GLOB GROUP GROUPS HAVING IF
IGNORE IMMEDIATE IN INDEX INDEXED INITIALLY INNER INSERT INSTEAD INTERSECT INTO IS ISNULL JOIN KEY LAST LEFT LIKE LIMIT
MATCH MATERIALIZED NATURAL NO NOT NOTHING NOTNULL NULL NULLS OF OFFSET ON OR ORDER OTHERS OUTER OVER PARTITION PLAN
PRAGMA PRECEDING PRIMARY QUERY RAISE RANGE RECURSIVE REFERENCES REGEXP REINDEX RELEASE RENAME REPLACE RESTRICT RETURNING
RIGHT ROLLBACK ROW ROWS SAVEPOINT SELECT SET TABLE TEMP TEMPORARY THEN TIES TO TRANSACTION TRIGGER UNBOUNDED UNION
UNIQUE UPDATE USING VACUUM VALUES VIEW VIRTUAL WHEN WHERE WINDOW WITH WITHOUT`;

/** @type {ReadonlySet<string>} In upper case. */
export const keywords = new Set(words.split(/\s+/));

/** Multi-word keyword phrases that are completed as a unit. */
export const phrases = [
  'GROUP BY',
  'ORDER BY',
  'LEFT JOIN',
  'INSERT INTO',
  'DELETE FROM',
  'CREATE TABLE',
  'CREATE INDEX',
  'CREATE VIEW',
  'PRIMARY KEY',
  'IS NULL',
  'IS NOT NULL',
  'NOT NULL',
  'UNION ALL',
  'DROP TABLE',
  'ALTER TABLE',
  'ON CONFLICT',
  'WITHOUT ROWID',
  'EXPLAIN QUERY PLAN',
];

const signatures = `abs(X) avg(X) ceil(X) changes() char(X, …) coalesce(X, Y, …) concat(X, …)
concat_ws(SEPARATOR, X, …) count(*) date(TIME, …) datetime(TIME, …) dense_rank() exp(X) first_value(X) floor(X)
format(FORMAT, …) glob(X, Y) group_concat(X, SEPARATOR) hex(X) ifnull(X, Y) iif(X, Y, Z) instr(TEXT, PART) json(X)
json_array(X, …) json_array_length(X) json_each(X) json_extract(X, PATH) json_group_array(X)
json_group_object(NAME, VALUE) json_object(NAME, VALUE, …) json_patch(X, Y) json_remove(X, PATH)
json_set(X, PATH, VALUE) json_tree(X) json_type(X) json_valid(X) julianday(TIME, …) lag(X) last_insert_rowid()
last_value(X) lead(X) length(X) like(X, Y) ln(X) lower(X) ltrim(X) max(X) min(X) mod(X, Y) nth_value(X, N) ntile(N)
nullif(X, Y) octet_length(X) percent_rank() pi() pow(X, Y) printf(FORMAT, …) quote(X) random() randomblob(N) rank()
replace(TEXT, PART, BY) round(X, DIGITS) row_number() rtrim(X) sign(X) sqlite_version() sqrt(X)
strftime(FORMAT, TIME, …) string_agg(X, SEPARATOR) substr(TEXT, START, LENGTH) sum(X) time(TIME, …) timediff(X, Y)
total(X) trim(X) trunc(X) typeof(X) unhex(X) unicode(X) unixepoch(TIME, …) upper(X) zeroblob(N)`;

/** @type {ReadonlyMap<string, string>} Maps each function name to its signature. */
export const functions = new Map([...signatures.matchAll(/(\w+)\([^)]*\)/g)].map(match => [match[1], match[0]]));

/**
 * Returns a name as an SQL identifier, double-quoted only if necessary.
 * @param {string} name
 */
export function quoteName(name) {
  return /^[A-Za-z_][A-Za-z0-9_]*$/.test(name) && !keywords.has(name.toUpperCase())
    ? name
    : `"${name.replaceAll('"', '""')}"`;
}
