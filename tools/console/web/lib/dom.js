// Builds elements. Strings always become text nodes, so no data can turn into markup.

/** @typedef {Node | string | null | undefined | false} Child */
/** @typedef {Child | Child[]} Children */
/** A name that begins with "on" adds an event listener. Every other name sets an attribute.
 * @typedef {Record<string, string | number | boolean | null | undefined | ((event: Event) => void)>} Attributes */

/** @template {Element} E @param {E} element @param {Attributes} attributes @param {Children[]} children */
function build(element, attributes, children) {
	for (const [name, value] of Object.entries(attributes)) {
		if (typeof value === 'function') element.addEventListener(name.slice('on'.length), value);
		else if (value === true) element.setAttribute(name, '');
		else if (value !== false && value != null) element.setAttribute(name, String(value));
	}
	fill(element, ...children);
	return element;
}

/** Replaces the content of an element. @param {Element} element @param {Children[]} children */
export function fill(element, ...children) {
	element.replaceChildren(...children.flat().filter((child) => child != null && child !== false));
}

/** @template {keyof HTMLElementTagNameMap} K @param {K} tag @param {Attributes} attributes @param {Children[]} children */
export function h(tag, attributes = {}, ...children) {
	return build(document.createElement(tag), attributes, children);
}

/** @param {keyof SVGElementTagNameMap} tag @param {Attributes} attributes @param {Children[]} children */
export function svg(tag, attributes, ...children) {
	return build(document.createElementNS('http://www.w3.org/2000/svg', tag), attributes, children);
}

/** Offers data as a file. @param {string} name @param {BlobPart[]} parts */
export function download(name, parts) {
	const href = URL.createObjectURL(new Blob(parts, { type: 'application/octet-stream' }));
	h('a', { href, download: name }).click();
	setTimeout(() => URL.revokeObjectURL(href), 60_000);
}
