/** Returns a UUID of version 7. It begins with the time, so that the cluster stores a batch of ids in few pages. */
export function newRequestId() {
  const random = crypto.getRandomValues(new Uint8Array(10));
  random[0] = 0x70 | (random[0] & 0x0f);
  random[2] = 0x80 | (random[2] & 0x3f);
  const digits = Date.now().toString(16).padStart(12, '0') + random.toHex();
  return digits.replace(/^(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-');
}
