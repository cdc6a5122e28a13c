// @ts-check
// Refuses a CSV file that can be read in two ways, by the rules of graft import, which has a flag for each reading.

/** @typedef {{ line: number, fields: (string | null)[] }} Entry A record, and the line on which it starts. */

/** @param {string | null} field */
const isNumber = field => /^\s*[-+$€£(]*[.,]?\d[\d.,eE+' -]*[%)]?\s*$/.test(field ?? '');

/** @param {Entry} entry The fields as names, regardless of their order, case, quotes and byte order mark. */
const namesOf = ({ fields }) =>
  JSON.stringify(fields.map(field => (field ?? '').replace(/^[\s"]+|[\s"]+$/g, '').toLowerCase()).sort());

/**
 * Throws if a record may not be a row.
 * @param {Entry[]} entries The header and the other records that have values. @param {string} separator
 * @param {RegExp} missing Matches a marker for a missing number.
 */
export function checkEntries([header, ...rows], separator, missing) {
  const refuse = (/** @type {Entry} */ { line }, /** @type {string} */ problem) => {
    throw new Error(`Line ${line} ${problem}.`);
  };

  const keep = 'or use graft import with --extra-lines keep if it is a row';
  const width = header.fields.length;
  const names = header.fields.some(isNumber) ? null : namesOf(header);
  for (const row of rows) {
    if (row.fields.join('\0') === header.fields.join('\0') || namesOf(row) === names) {
      refuse(row, `repeats the header. Import each part of the file separately, ${keep}`);
    }

    if (joinsRows(row, separator, width)) {
      refuse(
        row,
        'starts a quoted field whose lines all look like rows. Use graft import, with --no-quotes if the quotes ' +
          'are text, or with --multiline if the field contains these lines',
      );
    }
  }

  const first = rows[0]?.fields.join(' ') ?? '';
  if (/^[-=+: ]*$/.test(first) && /--|==/.test(first)) {
    refuse(rows[0], `only underlines the header. Delete the line, ${keep}`);
  }

  const isTotal = (/** @type {Entry} */ { fields }) =>
    /^[ :]*(totals?|grand total|sum)[ :]*$/i.test(fields.find(Boolean) ?? '') && fields.some(isNumber);
  const total = rows.find(isTotal);
  if (total && total === rows.at(-1)) {
    refuse(total, `looks like a row of totals. Delete the line, ${keep}`);
  }

  // A row of units has no first field, and may have only dashes.
  const at = rows.findIndex(({ fields }) => fields.some(isNumber) || fields.every(Boolean) || fields[0] === null);
  const isUnits = rows[at]?.fields[0] === null && rows[at].fields.every(field => !field || missing.test(field));
  const isAboveNumbers = (/** @type {string | null} */ word, /** @type {number} */ column) => {
    const below = rows.slice(at + 1).flatMap(({ fields }) => fields[column] || []);
    const values = below.filter(field => !missing.test(field));
    const isName = word && (isUnits || !(missing.test(word) || /^[-+]?inf/i.test(word)));
    return isName && values.length > 1 && values.every(isNumber);
  };
  if (at >= 0 && !rows[at].fields.some(isNumber) && rows[at].fields.some(isAboveNumbers)) {
    refuse(rows[at], `looks like a header, with names above numbers. Delete all headers and titles but one, ${keep}`);
  }

  const unnamed = header.fields.filter((name, column) => !name && rows.some(({ fields }) => fields[column])).length;
  if (unnamed > 1 || (unnamed === 1 && width > 1 && !header.fields.slice(1).some(Boolean))) {
    refuse(header, 'has no names for some columns. Delete the line if it is a title, or add the names');
  }
}

/** Whether all lines of a record would be rows if its quotes were text. @param {Entry} entry */
function joinsRows({ fields }, /** @type {string} */ separator, /** @type {number} */ width) {
  const isLong = (/** @type {string | null} */ field) => /[\r\n]/.test(field ?? '');
  if (width < 2 || !fields.some(isLong)) {
    return false;
  }

  const lines = fields
    .map(field => (isLong(field) ? field : field?.replaceAll(separator, '_')))
    .join(separator)
    .split(/[\r\n]+/)
    .filter(Boolean)
    .map(line => line.split(separator));

  // Ordinary text, such as an address, can have the right number of commas by chance.
  const rests = fields.filter(isLong).flatMap(field => field?.split(separator).slice(1) ?? []);
  const isProse = ',;'.includes(separator) && rests.every(rest => /^[ \r\n]/.test(rest));
  return (
    lines.length > 1 &&
    lines.every(line => line.length === width) &&
    !isProse &&
    isNumber(lines[0][0]) === isNumber(lines[lines.length - 1][0])
  );
}
