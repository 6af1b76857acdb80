// Keeps a lease alive. It counts as held only until most of its lifetime has passed since the *sending* of a renewal that has succeeded.
/** @import { LeaseState } from './types.js' */
import { FlotillaError } from './errors.js';
import { wait } from './waiting.js';

/** The rest of the lifetime allows for clocks that run at different rates. */
const trustedPart = 0.9;
const retryMs = 100;

export class KeptLease {
  #call;
  #onChange;
  #stopping = new AbortController();
  #lifetimeMs = 0;
  #sent = { steady: 0, wall: 0 };
  #hasEnded = false;

  /**
   * For the library. Use Client.keepAlive().
   * @param {bigint} id
   * @param {(command: string, args: unknown[], timeoutMs?: number) => Promise<unknown>} call
   * @param {((state: LeaseState) => void) | undefined} onChange
   */
  constructor(id, call, onChange) {
    /** @readonly */
    this.id = id;
    this.#call = call;
    this.#onChange = onChange;
  }

  /**
   * Reads the clock, so it is right even if a browser has held back the timers of this page.
   * @returns {LeaseState}
   */
  get state() {
    if (this.#hasEnded) return 'ended';
    return !this.#stopping.signal.aborted && this.#ageMs() < trustedPart * this.#lifetimeMs ? 'held' : 'uncertain';
  }

  get isHeld() {
    return this.state === 'held';
  }

  /** Renews the lease no more, so that it runs out. */
  stop() {
    this.#stopping.abort();
  }

  /** Ends the lease now, so that its call runs soon. */
  async release() {
    this.stop();
    this.#hasEnded = true;
    await this.#call('flotilla:end_lease', [this.id]);
  }

  /**
   * For the library. It resolves after the first renewal.
   * @param {() => void} onEnd is called when the renewals have stopped
   */
  async begin(onEnd) {
    try {
      await this.#renew();
      if (this.#hasEnded) throw new FlotillaError(`the lease ${this.id} has ended, or belongs to another caller`, 'not_found');
      if (!this.isHeld) throw new FlotillaError(`the renewal of the lease ${this.id} took about as long as its lifetime. Try again`, 'timeout');
    } catch (failure) {
      onEnd();
      throw failure;
    }
    this.#tell('held');
    void this.#keep().finally(onEnd);
  }

  #ageMs() {
    // The first clock may stand still while the machine sleeps, and the second may be set back.
    return Math.max(performance.now() - this.#sent.steady, Date.now() - this.#sent.wall);
  }

  /** @param {number} [timeoutMs] */
  async #renew(timeoutMs) {
    const sent = { steady: performance.now(), wall: Date.now() };
    const lifetimes = /** @type {unknown[]} */ (await this.#call('flotilla:renew_leases', [[this.id]], timeoutMs));
    this.#lifetimeMs = Number(lifetimes[0]);
    this.#sent = sent;
    this.#hasEnded ||= this.#lifetimeMs === 0;
  }

  async #keep() {
    const { signal } = this.#stopping;
    for (let told = /** @type {LeaseState} */ ('held'); told !== 'ended';) {
      // The waits are short, because they stand still while the machine sleeps.
      await wait(Math.min(Math.max(this.#lifetimeMs / 3 - this.#ageMs(), retryMs), 1000), signal);
      if (!signal.aborted && this.state === told && this.#ageMs() >= this.#lifetimeMs / 3) {
        const leftMs = Math.ceil(trustedPart * this.#lifetimeMs - this.#ageMs());
        await this.#renew(leftMs > 0 ? leftMs : undefined).catch(() => undefined);  // the next round tries again
      }
      if (signal.aborted) return;
      if (this.state === told) continue;
      this.#tell(told = this.state);
    }
  }

  /** @param {LeaseState} state */
  #tell(state) {
    queueMicrotask(() => this.#onChange?.(state));  // its exception must not end the renewals
  }
}
