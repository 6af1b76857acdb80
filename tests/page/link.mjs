// A TCP proxy on loopback that stands for the network between a client and one member.
import { once } from 'node:events';
import { connect, createServer } from 'node:net';

export class Link {
  /// The bytes that have gone to clients.
  received = 0;
  #server = createServer({ noDelay: true, allowHalfOpen: true }, (near) => this.#join(near));
  #sockets = new Set();
  #held;

  /// `delayMs` applies to each direction, and `bytesPerSecond` to what the member sends on each connection.
  static async to(member, { delayMs = 0, bytesPerSecond = Infinity } = {}) {
    const link = Object.assign(new Link(), { member, delayMs, bytesPerSecond });
    await once(link.#server.listen(0, '127.0.0.1'), 'listening');
    link.address = `127.0.0.1:${link.#server.address().port}`;
    link.url = `http://${link.address}/`;
    return link;
  }

  /// Keeps back all that clients send, also the end of their connections, until release(). What the member sends is lost.
  hold() {
    this.#held = [];
  }
  get holdsAnything() {
    return this.#held.length > 0;
  }
  /// Returns when the member has closed the connections that had something kept back, if their clients have gone.
  async release() {
    const held = this.#held;
    this.#held = undefined;
    const open = [...new Set(held.map(({ far }) => far))].filter((far) => !far.destroyed);
    const closed = open.map((far) => new Promise((resolve) => far.on('close', resolve)));
    for (const { pass } of held) pass();
    await Promise.all(closed);
  }
  close() {
    this.#server.close();
    for (const socket of this.#sockets) socket.destroy();
  }

  #join(near) {
    const far = connect({ port: new URL(this.member.url).port, host: '127.0.0.1', noDelay: true });
    // A real network also takes a round trip to open a connection.
    const up = this.#delayed(3 * this.delayMs, Infinity);
    const down = this.#delayed(0, this.bytesPerSecond);
    const send = (size, pass) => this.#held ? this.#held.push({ far, pass }) : up(size, pass);
    near.on('data', (bytes) => send(bytes.length, () => far.write(bytes)));
    for (const event of ['end', 'close']) near.on(event, () => send(0, () => far.end()));
    far.on('data', (bytes) => {
      for (let at = 0; at < bytes.length && !this.#held; at += 4096) {
        const piece = bytes.subarray(at, at + 4096);
        down(piece.length, () => { this.received += piece.length; near.write(piece); });
      }
    });
    far.on('close', () => down(0, () => near.destroySoon()));
    for (const socket of [near, far]) this.#sockets.add(socket.on('error', () => {}).on('close', () => this.#sockets.delete(socket)));
  }

  /// Returns a function that runs `pass` when these bytes arrive, in the order of its calls.
  #delayed(firstMs, bytesPerSecond) {
    let turn = Promise.resolve();
    let arrival = performance.now() + firstMs;
    return (size, pass) => {
      const due = arrival = Math.max(arrival, performance.now() + this.delayMs) + 1000 * size / bytesPerSecond;
      turn = turn.then(() => due > performance.now() && new Promise((ready) => setTimeout(ready, due - performance.now()).unref())).then(pass);
    };
  }
}
