// Finds the parts of an answer that a tab does not have yet.

import { createHash } from 'node:crypto'

/** Remembers a hash of each part of the last answer. */
export class ReplyDiff {
  readonly #hashes = new Map<string, string>()

  /** The fields that differ from those of the last call. */
  of<Whole extends object>(whole: Whole): Partial<Whole> {
    const changes = Object.entries(whole).filter(([key, part]) => {
      const former = this.#hashes.get(key)
      const hash = createHash('sha256')
        .update(JSON.stringify([part]))
        .digest('base64')
      this.#hashes.set(key, hash)
      return hash !== former
    })
    return Object.fromEntries(changes) as Partial<Whole>
  }
}
