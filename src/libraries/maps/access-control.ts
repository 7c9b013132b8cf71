// Signs the entries of one map, and checks received entries against the list of devices. Without a
// device key, all are accepted.
// Spec: maps.md 7.

import { fromHex, toHex, Writer } from '../../../protocol/base/bytes.ts'
import { type Entry, type Hash, headOf, signedOf } from '../../../protocol/maps/entry.ts'
import type { EntryChecker } from '../../../protocol/maps/entry-table.ts'
import { type Actor, type Lyre, Rights, type Signed } from '../kit.ts'

const LABEL = 'MAP'

/** The access control of one map. */
export class MapAccessControl implements EntryChecker {
  readonly rights: Rights
  readonly #name: string
  readonly #hash: Hash

  constructor(lyre: Lyre, name: string, hash: Hash) {
    this.rights = Rights.of(lyre)
    this.#name = name
    this.#hash = hash
  }

  /** Returns why this node may not write `key`, and reports that refusal. Undefined if it may. */
  ownRefusal(key: string): string | undefined {
    return this.rights.refusal({ device: this.rights.holder }, 'write', this.#subjectOf(key))
  }

  /**
   * Signs the digest of an entry, which includes whether the node is a tab or a bridge. The node
   * must have a device key.
   */
  sign(digest: Uint8Array): Uint8Array {
    return fromHex((this.rights.signAsHolder(LABEL, this.#dataOf(digest)) as Signed).signature)
  }

  isGenuine(entry: Entry): boolean {
    const signer = this.rights.hasDevices ? headOf(entry).signer : undefined
    if (signer === undefined) return true
    const { digest, signature } = signedOf(this.#hash, entry)
    const signed = { signer: signer.id, signature: toHex(signature) }
    entry.isChecked = this.rights.signerOf(LABEL, this.#dataOf(digest), signed) !== undefined
    return entry.isChecked
  }

  allows(entry: Entry): boolean {
    if (!this.rights.hasDevices) return true
    return this.rights.allows(actorOf(entry), 'write', this.#subjectOf(entry.key))
  }

  admits(entry: Entry): boolean {
    if (!this.rights.hasDevices) return true
    return this.rights.refusal(actorOf(entry), 'write', this.#subjectOf(entry.key)) === undefined
  }

  /** Whether a rule allows an entry, even if the list is not enforced. */
  hasRuleFor(entry: Entry): boolean {
    return this.rights.hasRule(actorOf(entry), 'write', this.#subjectOf(entry.key))
  }

  #subjectOf(key: string): string {
    return `${this.#name}/${key}`
  }

  #dataOf(digest: Uint8Array): Uint8Array {
    return new Writer().text1(this.#name).bytes(digest).finish()
  }
}

function actorOf(entry: Entry): Actor {
  return { device: headOf(entry).signer }
}
