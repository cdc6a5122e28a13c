// @ts-check
// Parses an NDJSON response: a header line with the columns, one line per row, and an end marker.

/**
 * @typedef {import('./values.js').Value} Value
 * @typedef {{ columns: string[], rows: Value[][], hasMore: boolean, error: string | null }} Answer
 */

/**
 * Reads the rows of one statement, stopping at either limit.
 * @param {{ read(): Promise<{ done: boolean, value?: Uint8Array }> }} reader
 * @param {number} rowsMax
 * @param {number} charactersMax The response size at which to stop, regardless of the row count.
 * @returns {Promise<Answer>}
 */
export async function parseLines(reader, rowsMax, charactersMax) {
  const decoder = new TextDecoder();
  /** @type {Answer} */
  const answer = { columns: [], rows: [], hasMore: false, error: null };
  /** @type {string[]} */
  let begun = [];
  for (let characters = 0; ;) {
    const { done, value } = await reader.read();
    if (done) {
      return { ...answer, error: 'Incomplete response: the connection was lost or the node stopped.' };
    }

    const text = decoder.decode(value, { stream: true });
    characters += text.length;
    const lines = text.split('\n');
    const rest = /** @type {string} */ (lines.pop());
    for (const line of lines) {
      const parsed = JSON.parse(begun.join('') + line);
      begun = [];
      if (Array.isArray(parsed)) {
        if (answer.rows.length >= rowsMax) {
          return { ...answer, hasMore: true };
        }

        answer.rows.push(parsed);
      } else if (parsed.end) {
        return { ...answer, error: answer.error ?? parsed.error ?? null };
      } else {
        answer.columns = parsed.columns ?? [];
        answer.error = parsed.error ?? null;
      }
    }

    if (characters > charactersMax) {
      const error = answer.rows.length > 0 ? null : 'The first row is too large to display. Select less data.';
      return { ...answer, hasMore: true, error };
    }

    begun.push(rest);
  }
}
