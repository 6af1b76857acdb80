// A C++ string may hold any bytes. If they are not UTF-8, each byte from 0x80 becomes a lone surrogate from U+DC80. So such a
// string, for example the cursor of a page, is still a JavaScript string, and returns to the member unchanged.

/**
 * Returns the bytes of {"base64": ...}, and undefined for any other value.
 * @param {unknown} value
 */
export function bytesIn(value) {
  if (typeof value !== 'object' || value === null || !('base64' in value) || Object.keys(value).length !== 1) return undefined;
  const { base64 } = value;
  if (typeof base64 !== 'string' || base64.length % 4 !== 0 || !/^[A-Za-z0-9+/]*={0,2}$/.test(base64)) return undefined;
  return Uint8Array.fromBase64(base64);
}

/** @param {Uint8Array} bytes */
export function textOf(bytes) {
  return Array.from(bytes, (byte) => String.fromCharCode(byte < 0x80 ? byte : 0xdc00 + byte)).join('');
}

/**
 * Returns the bytes that a member has for this string, also if they are not UTF-8.
 * @param {string} text
 * @returns {Uint8Array}
 */
export function bytesOf(text) {
  const encoder = new TextEncoder();
  return Uint8Array.from(text.split(/([\udc80-\udcff])/u).flatMap((part, position) => {
    if (position % 2 === 1) return [part.charCodeAt(0) - 0xdc00];
    if (!part.isWellFormed()) throw new TypeError('a string has half of a surrogate pair, which UTF-8 cannot hold');
    return [...encoder.encode(part)];
  }));
}
