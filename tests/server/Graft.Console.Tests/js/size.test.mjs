import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { gzipSync } from 'node:zlib';

const assets = new URL('../../../../src/server/Graft.Console/Assets/', import.meta.url);

test('The initial page load is at most 80 KB', () => {
  const seen = new Map();
  const add = address => {
    if (!seen.has(address.href)) {
      const text = readFileSync(address, 'utf8');
      seen.set(address.href, gzipSync(text).length);
      if (address.pathname.endsWith('.js')) {
        // Only what is loaded at once: `import(…)` waits until somebody opens the page.
        for (const [, path] of text.matchAll(/^(?:import|export) [^;]*?'(\.[^']+)';/gms)) {
          add(new URL(path, address));
        }
      }
    }
  };

  const index = readFileSync(new URL('index.html', assets), 'utf8');
  const named = [...index.matchAll(/(?:href|src)="([^"]+)"/g)].map(([, path]) => path);
  ['index.html', ...named, 'pages/overview.js'].forEach(path => add(new URL(path, assets)));

  assert.ok(seen.size > 20, `${seen.size} files were found`);
  const all = [...seen.keys()].map(address => address.slice(assets.href.length)).filter(name => name !== 'index.html');
  assert.deepEqual(all.sort(), named.sort(), 'the page names all that its first visit takes');
  const bytes = [...seen.values()].reduce((sum, size) => sum + size, 0);
  assert.ok(bytes <= 80 * 1024, `${bytes} bytes`);
});
