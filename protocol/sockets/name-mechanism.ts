// Makes sure that a sealed connection reaches a socket with the name that was dialled, wherever the
// network has led it.
// Spec: names.md 3.

import { fromUtf8, Writer } from '../base/bytes.ts'
import { type Command, decodeMetadata, type Mechanism, type Metadata } from '../zmtp/mechanism.ts'
import { Refusal } from '../zmtp/refusal.ts'

const PROPERTY = 'X-LYRE-NAME'

/**
 * The ERROR for another name. It is not encrypted, so it contains no names. ZMTP has no other field
 * for a reason, so this text is a part of the protocol and must not change.
 */
export const NAME_REFUSAL = 'this socket has not bound that name'

/** The side that dials has a name, and the side that accepts has a check. */
export type NameTerms = { readonly dialled: string } | { hasBound(name: string): boolean }

/** Extends NULL, inside of CURVE. */
export class NameMechanism implements Mechanism {
  readonly name: string
  readonly #inner: Mechanism
  readonly #terms: NameTerms

  /** @param inner NULL, whose only command is READY. */
  constructor(inner: Mechanism, terms: NameTerms) {
    this.name = inner.name
    this.#inner = inner
    this.#terms = terms
  }

  get peer(): Metadata | undefined {
    return this.#inner.peer
  }

  handleCommand(command: Command): void {
    if ('hasBound' in this.#terms && command.name === 'READY') {
      const dialled = decodeMetadata(command.data).get(PROPERTY.toLowerCase())
      if (dialled === undefined || !this.#terms.hasBound(fromUtf8(dialled))) {
        throw new Refusal('names.md 3.2', 'the peer has dialled another name', NAME_REFUSAL)
      }
    }
    this.#inner.handleCommand(command)
  }

  pollCommand(): Uint8Array | undefined {
    const ready = this.#inner.pollCommand()
    if (ready === undefined || !('dialled' in this.#terms)) return ready
    return new Writer().bytes(ready).text1(PROPERTY).text4(this.#terms.dialled).finish()
  }
}
