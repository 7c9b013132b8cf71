// The recent lines of one room, which a chat keeps for latecomers. Spec: earlier.md.

import { MEMORY_BYTES_MAX } from '../../../protocol/chat/earlier.ts'

/** Tolerance for the difference between the times at which two chats receive the same line. */
const SKEW_MS = 2_000

/** A line that somebody said in a room. */
export interface StoredLine {
  /** The uuid of its author. */
  readonly uuid: string
  readonly name: string
  readonly text: string
  /** When it was said, as `clock.uptime()` of this machine. */
  readonly at: number
}

/** The newest lines of a room, oldest first. */
export class RecentRoomLines {
  #lines: StoredLine[] = []
  #bytes = 0
  /**
   * The time of the newest evicted line. merge() skips older lines, because they may have been
   * shown already.
   */
  #forgottenAt = Number.NEGATIVE_INFINITY

  get lines(): readonly StoredLine[] {
    return this.#lines
  }

  /** Keeps a line that was said just now. */
  add(line: StoredLine): void {
    this.#lines.push(line)
    this.#bytes += bytesOf(line)
    this.#trim()
  }

  /**
   * Merges the lines of another chat, without duplicates. Shouts have no ids, so each known line is
   * matched to the nearest offered line with the same author and text.
   * @param isWanted says whether to keep a line that is new.
   * @returns the new lines, in the given order.
   */
  merge(offered: readonly StoredLine[], isWanted: (line: StoredLine) => boolean): StoredLine[] {
    const alike = new Map<string, StoredLine[]>()
    for (const line of offered) alike.set(keyOf(line), [...(alike.get(keyOf(line)) ?? []), line])
    const known = new Set<StoredLine>()
    for (const own of this.#lines) {
      const distance = ({ at }: StoredLine) => Math.abs(at - own.at)
      const candidates = alike.get(keyOf(own)) ?? []
      const nearest = candidates.sort((one, other) => distance(other) - distance(one)).pop()
      if (nearest !== undefined) known.add(nearest)
    }
    const news = offered.filter(
      (line) => !known.has(line) && line.at > this.#forgottenAt + SKEW_MS && isWanted(line),
    )
    this.#lines = [...news, ...this.#lines].sort((one, other) => one.at - other.at)
    for (const line of news) this.#bytes += bytesOf(line)
    this.#trim()
    return news
  }

  #trim(): void {
    while (this.#bytes > MEMORY_BYTES_MAX) {
      const oldest = this.#lines.shift() as StoredLine
      this.#bytes -= bytesOf(oldest)
      this.#forgottenAt = Math.max(this.#forgottenAt, oldest.at)
    }
  }
}

function keyOf({ uuid, text }: StoredLine): string {
  return `${uuid}${text}`
}

/** The encoded size of a line in a message, assuming the largest possible `ageMs`. */
function bytesOf({ uuid, name, text }: StoredLine): number {
  return Buffer.byteLength(JSON.stringify({ uuid, name, text, ageMs: Number.MAX_SAFE_INTEGER })) + 1
}
