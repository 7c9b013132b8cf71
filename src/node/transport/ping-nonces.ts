// The numbers in our PINGs. A PONG makes us discard our copies of the messages before its PING. A
// peer that could guess the number could confirm messages that it has not read, and so get around
// the limits of its queue.

import type { Host } from '../../host/host.ts'

const NUMBER_BYTES = 6
/**
 * How many nonces are generated at once. A batch takes as long as a single nonce, and generating
 * them singly took 7 % of a busy sender's time.
 */
const DRAWN_COUNT = 32

/** Draws numbers of 48 bits. */
export class PingNonces {
  readonly #random: Host['random']
  #octets: Uint8Array = new Uint8Array(0)
  #at = 0

  constructor(random: Host['random']) {
    this.#random = random
  }

  next(): number {
    if (this.#at === this.#octets.length) {
      this.#octets = this.#random(DRAWN_COUNT * NUMBER_BYTES)
      this.#at = 0
    }
    let number = 0
    for (let end = this.#at + NUMBER_BYTES; this.#at < end; this.#at++) {
      number = number * 0x100 + (this.#octets[this.#at] as number)
    }
    return number
  }
}
