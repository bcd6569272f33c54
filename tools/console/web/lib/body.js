// Turns the bytes of a message body into text, indented JSON or a hex dump.

const HEX_COLUMNS = 16;
const JSON_INDENT_MAX = 32;
const JSON_TOKEN = /("(?:[^"\\]|\\.)*")(\s*:)?|[{[]\s*[}\]]|[{}[\],]|[^\s{}[\],"]+/g;
/** Control characters other than tab and line ends, and the characters that change the text direction. */
const INVISIBLE = /(?![\t\n\r])[\p{Cc}\p{Bidi_Control}]/gu;

/** @param {string} hex */
export function bytesOf(hex) {
	return Uint8Array.from({ length: hex.length / 2 }, (_, i) => Number.parseInt(hex.slice(2 * i, 2 * i + 2), 16));
}

/** @param {string} text */
function escapeInvisible(text) {
	return text.replace(INVISIBLE, (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`);
}

/** @param {Uint8Array} bytes */
export function asText(bytes) {
	return escapeInvisible(new TextDecoder().decode(bytes));
}

/** @param {Uint8Array} bytes @returns {'json' | 'text' | 'hex'} */
export function detectFormat(bytes) {
	const text = new TextDecoder().decode(bytes, { stream: true });
	if (text.includes('\ufffd') || text.includes('\0')) return 'hex';
	try {
		JSON.parse(text);
		return 'json';
	} catch {
		return 'text';
	}
}

/** @param {string} token @param {boolean} isKey */
function kindOf(token, isKey) {
	if (token[0] === '"') return isKey ? 'key' : 'string';
	return /^[{}[\],]/.test(token) ? 'punctuation' : 'literal';
}

/** Indents valid JSON token by token. JSON.parse() would round large numbers and drop duplicate keys.
 * @param {Uint8Array} bytes @returns {{kind: string, text: string}[]} */
export function jsonTokens(bytes) {
	let depth = 0;
	const newline = () => `\n${'  '.repeat(Math.min(depth, JSON_INDENT_MAX))}`;
	return [...new TextDecoder().decode(bytes).matchAll(JSON_TOKEN)].map(([token, string, colon]) => {
		let text = colon ? `${string}: ` : token;
		if (token === '{' || token === '[') depth++;
		if (token === '}' || token === ']') depth--;
		if (token === '{' || token === '[' || token === ',') text += newline();
		if (token === '}' || token === ']') text = newline() + text;
		return { kind: kindOf(token, Boolean(colon)), text: escapeInvisible(text) };
	});
}

/** @param {Uint8Array} bytes */
export function hexDump(bytes) {
	const lines = [];
	for (let at = 0; at < bytes.length; at += HEX_COLUMNS) {
		const row = [...bytes.subarray(at, at + HEX_COLUMNS)];
		const digits = row.map((byte) => byte.toString(16).padStart(2, '0')).join(' ');
		const letters = row.map((byte) => (byte >= 0x20 && byte < 0x7f ? String.fromCharCode(byte) : '.')).join('');
		lines.push(`${at.toString(16).padStart(8, '0')}  ${digits.padEnd(3 * HEX_COLUMNS)} ${letters}`);
	}
	return lines.join('\n');
}
