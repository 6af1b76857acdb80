/** Returns a UUID of version 7. It begins with the time, so that the cluster stores a batch of ids in few pages. */
export function newRequestId() {
  const empty = new Uint8Array(10);
  // Node.js 18 has no global crypto. An id must be unique, but need not be secret.
  const random = globalThis.crypto?.getRandomValues(empty) ?? empty.map(() => Math.random() * 256);
  random[0] = 0x70 | (random[0] & 0x0f);
  random[2] = 0x80 | (random[2] & 0x3f);
  const digits = Date.now().toString(16).padStart(12, '0') + Array.from(random, (byte) => byte.toString(16).padStart(2, '0')).join('');
  return digits.replace(/^(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-');
}
