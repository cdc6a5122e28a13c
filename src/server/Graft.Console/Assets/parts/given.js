// @ts-check
// Identifies a file chosen for restore before the upload. Most unsuitable files are recognized by their header.

import { databaseFlag } from '../core/api.js';
import { size } from '../core/format.js';

/**
 * @typedef {{ kind: 'database' | 'sql', body: Blob, note: string } | { kind: 'refused', why: string, command: string }}
 * Given `body`: the content to upload. `note`: a caveat to show first; may be empty.
 */

const headBytes = 4096;
/** A small file can decompress to more than a browser can hold. This is also a node's default limit. */
const unpackedBytesMax = 8 * 2 ** 30;

const unpackIt = 'Extract it first, then choose the extracted file.';
const noRows = 'Choose an SQLite database or an SQL dump.';
/** The signatures of unsupported file types, each with a description and advice. */
const others = [
  ['PK\x03\x04', 'a ZIP archive', unpackIt],
  ['\xfd7zXZ\0', 'compressed with xz', unpackIt],
  ['BZh91AY&SY', 'compressed with bzip2', unpackIt],
  ['\x28\xb5\x2f\xfd', 'compressed with zstd', unpackIt],
  ['7z\xbc\xaf\x27\x1c', 'a 7z archive', unpackIt],
  ['Rar!\x1a\x07', 'a RAR archive', unpackIt],
  ['%PDF-', 'a PDF document', noRows],
  ['\x89PNG\r\n', 'an image', noRows],
  ['\xff\xd8\xff', 'an image', noRows],
  ['GIF8', 'an image', noRows],
];

/** SQL keywords that are unlikely to be column names in a CSV header. */
const verbs =
  'alter|attach|begin|commit|create|delete|drop|insert|pragma|reindex|rollback|savepoint|select|vacuum|with';
/** SQL keywords that may also be column names. */
const words = 'analyze|end|explain|release|replace|set|start|update|use|values';

/** @param {Blob} file @param {string} name @returns {Promise<Given>} */
export async function examine(file, name) {
  const head = new Uint8Array(await file.slice(0, headBytes).arrayBuffer());
  const begin = String.fromCharCode(...head.subarray(0, 16));
  if (file.size === 0) {
    return refuse(`${name} is empty.`);
  }

  if (begin === 'SQLite format 3\0') {
    return database(file, name, new DataView(head.buffer));
  }

  if (head[0] === 0x1f && head[1] === 0x8b) {
    return unpack(file, name);
  }

  const other = others.find(([mark]) => begin.startsWith(mark));
  if (other || String.fromCharCode(...head.subarray(257, 262)) === 'ustar') {
    return refuse(`${name} is ${other?.[1] ?? 'a tar archive'}. ${other?.[2] ?? unpackIt}`);
  }

  // https://sqlite.org/fileformat2.html#walformat and #the_rollback_journal
  if (/^\x37\x7f\x06[\x82\x83]/.test(begin) || begin.startsWith('\xd9\xd5\x05\xf9\x20\xa1\x63\xd7')) {
    return refuse(
      `${name} is a WAL or journal file. Choose the database file, which has no -wal or -journal suffix.`,
    );
  }

  const text = textOf(head);
  if (text === null) {
    return refuse(
      `${name} is not an SQLite database or an SQL dump. ` +
        'If it is an encrypted database, decrypt it first.',
    );
  }

  return isSql(text)
    ? { kind: 'sql', body: file, note: '' }
    : refuse(
        `${name} is not an SQLite database or an SQL dump. To import CSV or JSON rows into a table, run:`,
        `graft import${databaseFlag} ${/^[\w.-]+$/.test(name) ? name : `'${name.replaceAll("'", "'\\''")}'`}`,
      );
}

/** @param {string} why @returns {Given} */
function refuse(why, command = '') {
  return { kind: 'refused', why, command };
}

/**
 * Detects truncation from the size recorded in the header: https://sqlite.org/fileformat2.html#the_database_header
 * @param {Blob} file @param {string} name @param {DataView} head @returns {Given}
 */
function database(file, name, head) {
  if (head.byteLength < 100) {
    return refuse(`${name} is truncated: the header is incomplete. Copy the file again.`);
  }

  const pageSize = head.getUint16(16) === 1 ? 65536 : head.getUint16(16);
  const bytes = pageSize * head.getUint32(28);
  const isCounted = bytes > 0 && head.getUint32(24) === head.getUint32(92);
  return isCounted && file.size < bytes
    ? refuse(`${name} is truncated: expected ${size(bytes)}, but found ${size(file.size)}. Copy the file again.`)
    : {
        kind: 'database',
        body: file,
        note:
          head.getUint8(18) === 2
            ? `This database uses WAL mode. If ${name}-wal exists, it may contain recent writes that this file ` +
              'lacks. Close the application that uses the database first, so that those writes are checkpointed.'
            : '',
      };
}

/** @param {Blob} file @param {string} name @returns {Promise<Given>} */
export async function unpack(file, name, bytesMax = unpackedBytesMax) {
  let bytes = 0;
  const limit = new TransformStream({
    transform(piece, controller) {
      bytes += piece.length;
      if (bytes > bytesMax) {
        controller.error(new RangeError());
      } else {
        controller.enqueue(piece);
      }
    },
  });
  try {
    const unpacked = file.stream().pipeThrough(new DecompressionStream('gzip')).pipeThrough(limit);
    return await examine(await new Response(unpacked).blob(), name.replace(/\.gz$/i, ''));
  } catch {
    return refuse(
      bytes > bytesMax
        ? `${name} decompresses to more than ${size(bytesMax)}. If that is expected, extract it and use graft restore.`
        : `${name} can't be decompressed because it is truncated or corrupt. Copy the file again.`,
    );
  }
}

/** @param {Uint8Array} head @returns {string | null} Null if the data is binary. */
function textOf(head) {
  const isWide = (head[0] === 0xff && head[1] === 0xfe) || (head[0] === 0xfe && head[1] === 0xff);
  if (isWide) {
    return new TextDecoder(head[0] === 0xff ? 'utf-16le' : 'utf-16be').decode(head);
  }

  // Older exports may not be UTF-8, so detect binary files by their control characters.
  const strange = head.filter(byte => byte < 9 || (byte > 13 && byte < 32) || byte === 127).length;
  return strange > 0 ? null : new TextDecoder().decode(head);
}

/** @param {string} text The text to check for a leading SQL keyword, ignoring comments. */
function isSql(text) {
  const rest = text.replace(/^(\s+|;|\ufeff|--.*(\n|$)|\/\*[^]*?(\*\/|$))+/, '');
  return rest === '' || new RegExp(`^((${verbs})\\b(?!,)|(${words})\\b(?![,;\\t]))`, 'i').test(rest);
}
