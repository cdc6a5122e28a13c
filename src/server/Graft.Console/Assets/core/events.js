// @ts-check
// Server-sent events, with one connection per browser. Browsers open at most six HTTP/1.1 connections to a server, so
// one tab reads the stream and forwards each event to the others.
//
// The tabs coordinate over a BroadcastChannel: the tab that has been reading the longest continues, and another takes
// over if that tab goes silent. Web Locks would also work, but are available only over HTTPS and on localhost
// (https://www.w3.org/TR/web-locks/#api), and many clusters are accessed over plain HTTP.

/**
 * @typedef {{ name: string, data: any, id: string, at?: number }} ServerEvent `at`: when the browser received it.
 * @typedef {(event: ServerEvent) => void} Receiver
 * Besides the server's events there are `down` (the stream has ended; data: reason) and `refused` (data: the status).
 */

const silenceMax = 3000;
const helloPatience = 150;

/**
 * Creates a parser that splits the text of a stream into events.
 * @param {(event: ServerEvent) => void} receive
 * @returns {(piece: string) => void} Accepts the next chunk of text, which may end mid-event.
 */
export function parser(receive) {
  let rest = '';
  let name = 'message';
  let id = '';
  /** @type {string[]} */
  let data = [];
  return piece => {
    const lines = (rest + piece).split(/\r\n|\n|\r(?!$)/);
    rest = lines.pop() ?? '';
    for (const line of lines) {
      const [, field, value] = /^([^:]*):? ?(.*)$/s.exec(line) ?? [];
      if (line === '') {
        if (data.length > 0) {
          receive({ name, data: JSON.parse(data.join('\n')), id });
        }

        [name, data] = ['message', []];
      } else if (field === 'event') {
        name = value;
      } else if (field === 'data') {
        data.push(value);
      } else if (field === 'id') {
        id = value;
      }
    }
  };
}

/**
 * Subscribes this tab to a stream's events, regardless of which tab holds the connection.
 * @param {string} path
 * @param {Receiver} receive
 * @returns {{ restart(): void, stop(): void }} `restart` reconnects immediately, such as after a login. `stop` closes
 *   the stream in all tabs until the next restart.
 */
export function share(path, receive) {
  const channel = 'BroadcastChannel' in window ? new BroadcastChannel(`graft ${path}`) : null;
  const id = Math.random();
  /** The latest event of each name, replayed to tabs that open later. @type {Map<string, ServerEvent>} */
  const newest = new Map();
  /** @type {AbortController | null} */
  let reading = null;
  let since = 0;
  let heard = Date.now();
  let isAlone = true;
  let isStopped = false;
  /** Whether other tabs exist. Broadcasting a message costs the browser as much as receiving an event. */
  let hasOthers = false;

  /** @param {ServerEvent} event */
  const tell = event => {
    event.at = Date.now();
    newest.delete(event.name); // Moves the entry to the end, so that replay preserves arrival order.
    newest.set(event.name, event);
    if (hasOthers) {
      channel?.postMessage({ event, since, id });
    }

    receive(event);
  };

  const begin = () => {
    if (!reading && !isStopped) {
      since = Date.now();
      reading = new AbortController();
      channel?.postMessage({ since, id });
      read(path, tell, reading.signal);
    }
  };

  const end = () => {
    reading?.abort();
    reading = null;
  };

  const stop = () => {
    channel?.postMessage({ stop: true });
    isStopped = true;
    end();
  };

  const restart = () => {
    channel?.postMessage({ restart: true });
    isStopped = false;
    end();
    begin();
  };

  if (channel) {
    channel.onmessage = ({ data }) => {
      hasOthers = true;
      if (data.ask && reading) {
        newest.forEach(event => channel.postMessage({ event, since, id, to: data.ask }));
      } else if (data.left) {
        const left = Date.now();
        setTimeout(() => heard < left && begin(), Math.random() * helloPatience);
      } else if (data.restart) {
        isStopped = false;
        [heard, isAlone] = [Date.now(), false];
        end();
      } else if (data.stop) {
        isStopped = true;
        end();
        receive({ name: 'refused', data: { status: 401, text: '' }, id: '' });
      } else if (data.since && (!data.to || data.to === id)) {
        [heard, isAlone] = [Date.now(), false];
        if (reading && (data.since < since || (data.since === since && data.id < id))) {
          end();
        }

        if (data.event) {
          receive(data.event);
        } else if (!reading) {
          channel.postMessage({ here: id });
        }
      }
    };

    // Only stop reading, because a page in the back/forward cache may be shown again and resume.
    addEventListener('pagehide', () => {
      if (reading) {
        end();
        channel.postMessage({ left: true });
      }
    });
    channel.postMessage({ ask: id });
    setInterval(() => Date.now() - heard > silenceMax && begin(), 1000);
  }

  setTimeout(() => isAlone && begin(), channel ? helloPatience : 0);
  return { restart, stop };
}

/** @param {string} path @param {Receiver} tell @param {AbortSignal} signal */
async function read(path, tell, signal) {
  let last = '';
  for (let failures = 0; !signal.aborted; failures++) {
    const watch = new AbortController();
    const stop = () => watch.abort();
    signal.addEventListener('abort', stop);
    let timer = setTimeout(stop, silenceMax);
    try {
      /** @type {Record<string, string>} */
      const headers = last ? { 'X-Graft': 'console', 'Last-Event-ID': last } : { 'X-Graft': 'console' };
      const response = await fetch(path, { headers, signal: watch.signal, cache: 'no-store' });
      if (!response.ok || !response.body) {
        const text = await response.text();
        tell({ name: 'refused', data: { status: response.status, text }, id: '' });
        if (response.status === 401) {
          return; // The page prompts for a login and restarts the stream afterwards.
        }
      } else {
        const take = parser(event => {
          last = event.id || last;
          tell(event);
        });
        const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
        for (let piece = await reader.read(); !piece.done; piece = await reader.read()) {
          failures = 0;
          clearTimeout(timer);
          timer = setTimeout(stop, silenceMax * 2);
          take(piece.value);
        }

        tell({ name: 'down', data: 'the node closed the connection', id: '' });
      }
    } catch {
      if (!signal.aborted) {
        tell({ name: 'down', data: 'no connection', id: '' });
      }
    } finally {
      clearTimeout(timer);
      signal.removeEventListener('abort', stop);
    }

    await new Promise(done => setTimeout(done, Math.min(250 * 2 ** failures, 2000)));
  }
}
