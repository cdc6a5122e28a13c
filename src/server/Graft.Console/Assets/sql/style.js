// @ts-check
// Loads the stylesheet for the data pages. The first such page triggers the load, and all of them wait for it.

await new Promise(done => {
  const link = document.createElement('link');
  link.rel = 'stylesheet';
  link.href = new URL('../sql.css', import.meta.url).href;
  link.onload = link.onerror = done;
  document.head.append(link);
});

export {};
