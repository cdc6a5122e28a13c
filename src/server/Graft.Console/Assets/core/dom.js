// @ts-check
// A small virtual DOM: pages describe their content as a tree, and patch() updates the document to match. Text always
// becomes a text node and attributes are set individually, so data from users or nodes is never parsed as markup.

/**
 * @typedef {{ tag: string, key: any, props: Props, children: Node_[], dom: any, cleans: boolean }} Node_
 * @typedef {Record<string, any>} Props
 * @typedef {Node_ | string | number | boolean | null | undefined | Children} Child
 * @typedef {{ [index: number]: Child } & any[]} Children JSDoc doesn't allow `Child[]` in its own definition.
 */

const svgSpace = 'http://www.w3.org/2000/svg';
const textTag = '#text';
const ownTag = '#own';
const none = Object.freeze(/** @type {Props} */ ({}));

/**
 * Describes an element: `h('button.primary', { onclick: save }, 'Save')`.
 * @param {string} name The tag, optionally followed by dot-separated classes.
 * @param {Props | Child} [props] Attributes, or the first child. `key` identifies an element within a list,
 * `onNAME` is an event handler, `style` an object of CSS properties, `class` a string or an array of strings,
 * `created(element)` and `removed(element)` are called once each.
 * @param {...Child} children Null, undefined and booleans are skipped; arrays are flattened.
 * @returns {Node_}
 */
export function h(name, props, ...children) {
  const [tag, ...classes] = name.split('.');
  const hasProps = props !== null && typeof props === 'object' && !Array.isArray(props) && !isNode(props);
  /** @type {Props} */
  let own = hasProps ? /** @type {Props} */ (props) : none;
  if (classes.length > 0 || Array.isArray(own.class)) {
    const more = Array.isArray(own.class) ? own.class.filter(Boolean) : own.class ? [own.class] : [];
    own = { ...own, class: [...classes, ...more].join(' ') || undefined };
  }

  /** @type {Node_[]} */
  const all = [];
  if (!hasProps) {
    flatten(/** @type {Child} */ (props), all);
  }

  flatten(children, all);
  const cleans = 'removed' in own || all.some(child => child.cleans);
  return { tag: tag || 'div', key: own.key, props: own, children: all, dom: null, cleans };
}

/**
 * Describes an element that the caller creates and updates, such as an editor. The renderer only positions the element.
 * @param {any} key Identifies the element, which is recreated when the key changes.
 * @param {() => { element: Element, dispose?: () => void }} create
 * @returns {Node_}
 */
export function own(key, create) {
  return { tag: ownTag, key: `own ${key}`, props: { create }, children: [], dom: null, cleans: true };
}

/**
 * Memoizes a subtree, which is then neither rebuilt nor diffed while the inputs are unchanged.
 * @template {any[]} T
 * @param {(...inputs: T) => Node_} describe
 * @returns {(...inputs: T) => Node_}
 */
export function memo(describe) {
  /** @type {T | undefined} */
  let last;
  /** @type {Node_ | undefined} */
  let node;
  return (...inputs) => {
    if (!node || !last || inputs.length !== last.length || inputs.some((input, i) => input !== last?.[i])) {
      [last, node] = [inputs, describe(...inputs)];
    }

    return node;
  };
}

/**
 * Renders a tree into an element, which the renderer owns from then on. Null empties the element.
 * @param {Element & { shown_?: Node_ }} host
 * @param {Child} tree
 */
export function render(host, tree) {
  const next = h('div', null, tree);
  const last = host.shown_;
  if (!last) {
    host.replaceChildren();
  }

  patchChildren(host, last?.children ?? [], next.children, host.namespaceURI === svgSpace);
  host.shown_ = next;
}

/** @param {any} value @returns {value is Node_} */
function isNode(value) {
  return typeof value.tag === 'string' && Array.isArray(value.children);
}

/** @param {Child} child @param {Node_[]} into */
function flatten(child, into) {
  if (Array.isArray(child)) {
    for (const each of child) {
      flatten(each, into);
    }
  } else if (typeof child === 'string' || typeof child === 'number') {
    into.push({
      tag: textTag,
      key: undefined,
      props: { text: String(child) },
      children: [],
      dom: null,
      cleans: false,
    });
  } else if (child && typeof child === 'object') {
    into.push(child);
  }
}

/** @param {Node_} node @param {boolean} isSvg @returns {Node} */
function create(node, isSvg) {
  if (node.tag === textTag) {
    return (node.dom = document.createTextNode(node.props.text));
  }

  if (node.tag === ownTag) {
    const made = node.props.create();
    made.element.dispose_ = made.dispose;
    return (node.dom = made.element);
  }

  const inSvg = isSvg || node.tag === 'svg';
  const element = inSvg ? document.createElementNS(svgSpace, node.tag) : document.createElement(node.tag);
  node.dom = element;
  if (node.tag === 'select') {
    // After Back or a reload, browsers would restore the last choice, without a change event.
    element.setAttribute('autocomplete', 'off');
  }

  patchChildren(element, [], node.children, inSvg);
  setProps(element, none, node.props);
  node.props.created?.(element);
  return element;
}

/** @param {Node_} last @param {Node_} next @param {boolean} isSvg */
function patch(last, next, isSvg) {
  next.dom = last.dom;
  if (last === next || next.tag === ownTag) {
    return;
  }

  if (next.tag === textTag) {
    if (last.props.text !== next.props.text) {
      next.dom.data = next.props.text;
    }

    return;
  }

  patchChildren(next.dom, last.children, next.children, isSvg || next.tag === 'svg');
  setProps(next.dom, last.props, next.props);
}

/** @param {Element} parent @param {Node_[]} last @param {Node_[]} next @param {boolean} isSvg */
function patchChildren(parent, last, next, isSvg) {
  /** @type {Map<string, Node_[]>} */
  const left = new Map();
  for (const node of last) {
    const name = nameOf(node);
    const same = left.get(name);
    same ? same.push(node) : left.set(name, [node]);
  }

  /** @type {(Node_ | undefined)[]} */
  const matches = next.map(node => left.get(nameOf(node))?.shift());
  for (const nodes of left.values()) {
    nodes.forEach(remove);
  }

  let place = parent.firstChild;
  for (let i = 0; i < next.length; i++) {
    const match = matches[i];
    match ? patch(match, next[i], isSvg) : create(next[i], isSvg);
    if (next[i].dom === place) {
      place = place?.nextSibling ?? null;
    } else {
      parent.insertBefore(next[i].dom, place);
    }
  }
}

/** @param {Node_} node */
function nameOf(node) {
  return node.key === undefined ? node.tag : `${node.tag} ${node.key}`;
}

/** @param {Node_} node */
function remove(node) {
  clean(node);
  node.dom.remove();
}

/** @param {Node_} node */
function clean(node) {
  if (node.cleans) {
    node.props.removed?.(node.dom);
    node.dom?.dispose_?.();
    node.children.forEach(clean);
  }
}

/** @param {any} element @param {Props} last @param {Props} next */
function setProps(element, last, next) {
  for (const name in last) {
    if (!(name in next)) {
      setProp(element, name, last[name], undefined);
    }
  }

  for (const name in next) {
    // Compare with the element itself, because user input is newer than the last rendered value.
    const before = name === 'value' || name === 'checked' ? element[name] : last[name];
    if (before !== next[name]) {
      setProp(element, name, last[name], next[name]);
    }
  }
}

/** @param {any} element @param {string} name @param {any} before @param {any} value */
function setProp(element, name, before, value) {
  if (name === 'key' || name === 'created' || name === 'removed') {
    return;
  }

  if (name.startsWith('on')) {
    element.handlers_ ??= {};
    const type = name.slice(2);
    if (!(type in element.handlers_)) {
      element.addEventListener(type, handle);
    }

    element.handlers_[type] = value;
  } else if (name === 'style') {
    // The content security policy forbids the style attribute but allows setProperty:
    // https://www.w3.org/TR/CSP3/#directive-style-src
    for (const property of Object.keys({ ...before, ...value })) {
      element.style.setProperty(property, value?.[property] ?? '');
    }
  } else if (name === 'value' || name === 'checked' || name === 'indeterminate') {
    element[name] = value ?? (name === 'value' ? '' : false);
  } else if (value === undefined || value === null || (value === false && !name.startsWith('aria-'))) {
    element.removeAttribute(name);
  } else {
    element.setAttribute(name, value === true && !name.startsWith('aria-') ? '' : String(value));
  }
}

/** @this {any} @param {Event} event */
function handle(event) {
  return this.handlers_[event.type]?.call(this, event);
}
