// The warnings and problems of one map.

import { utf8 } from '../../../protocol/base/bytes.ts'
import { NEVER } from '../../../protocol/base/time.ts'
import type { Refusal } from '../../../protocol/maps/entry-table.ts'
import type { Losers } from '../../../protocol/maps/losers.ts'
import { KEYS_MAX, TOTAL_BYTES_MAX } from '../../../protocol/maps/maps.ts'
import { quoted, type Scope, type StallDetector } from '../kit.ts'
import type { MapConflict } from './types.ts'

/** Describes each limit of a map, with advice, for use in messages. */
export const LIMITS = {
  keys: `${KEYS_MAX} keys, with the deleted ones: copy it to a new name`,
  bytes: `${TOTAL_BYTES_MAX / 2 ** 20} MiB of values: delete some`,
} as const

/** The text of a problem has room for about this many bytes of keys. */
const KEY_LIST_BYTES = 500
/** The most problems for the conflicts of one map, so that others still fit into a status. */
const KEY_LISTS_MAX = 8

export class MapReports {
  readonly #scope: Scope
  readonly #name: string
  /** The keys whose values fail their validators. */
  readonly #invalid = new Set<string>()
  #strandedCount = 0
  #overtakenCount = 0
  #loserChangeCount = 0
  #fullness: keyof typeof LIMITS | 'refusing' | undefined

  constructor(scope: Scope, name: string) {
    this.#scope = scope
    this.#name = name
  }

  watchDisk(): StallDetector {
    const text = `the disk does not answer, so the map ${this.#name} is not saved: check the disk`
    return this.#scope.progress({ code: 'map-unwritten', subject: this.#name, text })
  }

  watchPeers(): StallDetector {
    const text = `a peer does not send its entries of the map ${this.#name}, so this node may show old ones: check the connections with lyre status`
    return this.#scope.progress({ code: 'map-behind', subject: this.#name, text })
  }

  /**
   * Reports that this node has changes that all holders lack.
   * @param holders the present ones. An empty list clears the problem.
   */
  handleAhead(holders: readonly string[]): void {
    const about = this.#about('ahead')
    const text = `this node shows changes of the map ${this.#name} that ${holders.slice(0, 5).join(', ')} no longer has, as after restoring a backup: change any key from here to pass them on, or restart this node to see what the holders have`
    if (holders.length === 0) this.#scope.clear('map-behind', about.topic)
    else this.#scope.raise('map-behind', text, about)
  }

  /**
   * Reports a long wait.
   * @param missing the awaited nodes, or an empty list for any holder. Undefined clears the
   *   problem.
   */
  handleWaiting(missing: readonly string[] | undefined): void {
    const about = this.#about('wait')
    if (missing === undefined) {
      this.#scope.clear('map-waiting', about.topic)
      return
    }
    const whom = missing.slice(0, 10).join(', ') || 'any other holder'
    const text = `this node has waited more than a minute for ${whom} to confirm the map ${this.#name}: check with lyre status that it runs and can save`
    this.#scope.raise('map-waiting', text, { ...about, quietMs: NEVER })
  }

  /**
   * Reports outdated values.
   * @param keys the keys for which a peer has newer entries that it may not pass on.
   */
  handleOvertaken(keys: ReadonlySet<string>): void {
    if (keys.size === this.#overtakenCount) return
    this.#overtakenCount = keys.size
    const [first] = keys
    const about = this.#about('overtaken')
    const which = keys.size === 1 ? first : `${keys.size} keys, such as ${first},`
    const text = `this node shows old values of ${which} in the map ${this.#name}, because the writer of the last change has lost the right: let an owner run lyre map review`
    if (first === undefined) this.#scope.clear('map-behind', about.topic)
    else this.#scope.raise('map-behind', text, { ...about, quietMs: NEVER })
  }

  /** Warns that set() has removed a field that the validator hides from the program. */
  handleDropped(key: string, field: string): void {
    const text = `set() of ${key} in the map ${this.#name} has removed its field ${field}, which the option keys hides: use update() to keep the rest of an entry`
    this.#scope.emitWarning('map-overwritten', text)
  }

  handleUnanswered(doubt: string): void {
    const text = `the map ${this.#name} may lack entries or show old ones, because ${doubt}: check the connections with lyre status`
    this.#scope.emitWarning('map-behind', text)
  }

  handleNoHolder(): void {
    const text = `the map ${this.#name} looks empty, because no present node keeps it: start a program that opens it without memory, or lyre map keep`
    this.#scope.emitWarning('map-behind', text)
  }

  /**
   * Reports quarantined entries of this map.
   * @param state the state folder that holds them. Undefined clears the problem.
   */
  handleHeld(state: string | undefined): void {
    const about = this.#about('network')
    if (state === undefined) {
      this.#scope.clear('map-foreign', about.topic)
      return
    }
    const args = `${quoted(this.#name)} --state ${quoted(state)}`
    const text = `this node holds back its entries of the map ${this.#name} from another network: on this machine, run lyre map adopt ${args}, or lyre map drop ${args}`
    this.#scope.raise('map-foreign', text, { ...about, quietMs: NEVER })
  }

  handleOtherKey(isSealed: boolean): void {
    const text = isSealed
      ? `the map ${this.#name} was saved with another network key. Unless that key was rotated, entries from another network spread now: check them with lyre map get`
      : `the map ${this.#name} belongs to a sealed network, and this node shares it in an open one: set networkKey (--key)`
    this.#scope.emitWarning('map-foreign', text)
  }

  handleUnwritten(error: unknown): void {
    const reason = error instanceof Error ? error.message : String(error)
    const text = `the map ${this.#name} cannot be saved, so this node refuses its own writes and confirms none of others: ${reason}`
    this.#scope.raise('map-unwritten', text, { ...this.#about('disk'), quietMs: NEVER, error })
  }

  handleWritten(): void {
    this.#scope.clear('map-unwritten', this.#about('disk').topic)
  }

  handleDamage(count: number): void {
    const text = `the file of the map ${this.#name} was damaged, so this node may show old entries until it meets another holder: check the disk`
    this.#scope.emitWarning('map-damaged', text)
    this.#scope.lose('map-damaged', count, () => text, { subject: this.#name, severity: 'warning' })
  }

  handleDamagedLosers(count: number): void {
    const text = `the file with the conflicts of the map ${this.#name} was damaged, so some lost values cannot be read: check the disk`
    this.#scope.emitWarning('map-damaged', text)
    this.#scope.lose('map-damaged', count, () => text, this.#aboutLoss('conflicts'))
  }

  /**
   * Reports a write that has lost.
   * @param isSure false if the key was written too often to tell whether the writes were
   *   concurrent.
   * @param isDropped whether this node has no room to keep the lost value.
   */
  handleConflict(
    { key, kept, lost }: MapConflict,
    { isSure, isDropped }: { readonly isSure: boolean; readonly isDropped: boolean },
  ): void {
    const what = isSure
      ? `${kept.writer} and ${lost.writer} changed ${key} in the map ${this.#name} without knowing of each other, and the change of ${lost.writer} has lost`
      : `${key} in the map ${this.#name} has had many writers since ${lost.writer} changed it, and they may not have known that change`
    const text = isDropped
      ? `${what}. The map has too many conflicts to keep that value: check the key`
      : `${what}: compare them with ${this.#conflictsCommand}`
    this.#scope.emitWarning('map-conflict', text)
    if (isDropped) this.#scope.lose('map-conflict', 1, () => text, this.#aboutLoss('conflicts'))
  }

  /** Names the keys whose losers this node keeps. */
  handleLosers(losers: Losers): void {
    if (losers.changeCount === this.#loserChangeCount) return
    this.#loserChangeCount = losers.changeCount
    const lists = keyListsOf(losers)
    for (let index = 0; index < KEY_LISTS_MAX; index++) {
      const about = this.#about(`conflicts ${index}`)
      const text = `a change of ${lists[index]} in the map ${this.#name} has lost a conflict: read it with ${this.#conflictsCommand}, and then write the right value`
      if (index >= lists.length) this.#scope.settle('map-conflict', about.topic)
      else this.#scope.note('map-conflict', text, { ...about, severity: 'warning' })
    }
  }

  /**
   * Tracks and reports the keys with invalid values.
   * @param failure the validator's message. Undefined clears the key.
   */
  handleValidity(key: string, failure: string | undefined): void {
    if (failure !== undefined) {
      this.#invalid.add(key)
      const text = `the map ${this.#name} hides a value, because ${failure}`
      this.#scope.emitWarning('map-invalid', text)
    } else if (!this.#invalid.delete(key)) return
    const [first] = this.#invalid
    const about = this.#about('values')
    if (first === undefined) {
      this.#scope.clear('map-invalid', about.topic)
      return
    }
    const which = this.#invalid.size === 1 ? first : `${this.#invalid.size} keys, such as ${first},`
    const text = `the map ${this.#name} hides ${which} because the option keys refuses the value: set a valid one`
    this.#scope.note('map-invalid', text, about)
  }

  handleUnreadable(peer: string, { message }: Error): void {
    const text = `${peer} sent an unreadable message about the map ${this.#name}, and may run another version of Lyre: ${message}`
    this.#scope.warn('map-invalid', text, this.#about(`peer ${peer}`))
  }

  /**
   * Warns of a refused entry. Ignores the causes `forbidden`, which `Rights` reports, and `full`,
   * which handleSize() reports.
   */
  handleRefusal(cause: Refusal, key: string, peer = 'a peer'): void {
    if (cause === 'forged') {
      const text = `${peer} sent an entry of the map ${this.#name} with a wrong signature, which was ignored`
      this.#scope.warn('map-invalid', text, this.#about(`peer ${peer}`))
    } else if (cause === 'blocked') {
      const text = `${peer} still has an older value of ${key} in the map ${this.#name}, and the last writer of that key has lost the right: delete or set the key again`
      this.#scope.warn('map-conflict', text, this.#about('blocked'))
    }
  }

  handleStranded(count: number): void {
    if (count === this.#strandedCount) return
    this.#strandedCount = count
    const about = this.#about('signers')
    if (count === 0) {
      this.#scope.clear('map-invalid', about.topic)
      return
    }
    const text = `the writers of ${count} entries of the map ${this.#name} lack the right write, so other nodes do not get these: let an owner run lyre map review, or add the right ("may" in a project file, otherwise lyre allow ROLE write ${quoted(`${this.#name}/*`)})`
    this.#scope.raise('map-invalid', text, { ...about, severity: 'warning', quietMs: NEVER })
  }

  /**
   * @param fullness the limit that the map has reached, or `refusing` if it is so full that it
   *   refuses entries from peers.
   */
  handleSize(fullness: keyof typeof LIMITS | 'refusing' | undefined): void {
    if (fullness === this.#fullness) return
    this.#fullness = fullness
    const about = this.#about('size')
    this.#scope.clear('map-full', about.topic)
    if (fullness === undefined) return
    const text =
      fullness === 'refusing'
        ? `the map ${this.#name} has twice its limits, so this node refuses entries of peers: delete values, or copy the map to a new name`
        : `the map ${this.#name} has reached its limit of ${LIMITS[fullness]}`
    const severity = fullness === 'refusing' ? 'problem' : 'warning'
    this.#scope.raise('map-full', text, { ...about, severity })
  }

  get #conflictsCommand(): string {
    return `lyre map get ${quoted(this.#name)} --conflicts`
  }

  #aboutLoss(topic: string): Parameters<Scope['lose']>[3] {
    return { ...this.#about(topic), severity: 'warning' }
  }

  #about(topic: string): { readonly subject: string; readonly topic: string } {
    return { subject: this.#name, topic: `${this.#name} ${topic}` }
  }
}

/** Divides the keys among the texts of problems. The last text counts those that do not fit. */
function keyListsOf(losers: Losers): string[] {
  const lists: string[] = []
  let count = 0
  for (const key of losers.keys()) {
    const longer = `${lists.at(-1)}, ${key}`
    if (count > 0 && utf8(longer).length <= KEY_LIST_BYTES) lists[lists.length - 1] = longer
    else if (lists.length < KEY_LISTS_MAX) lists.push(key)
    else return lists.with(-1, `${lists.at(-1)} and ${losers.keyCount - count} more keys`)
    count++
  }
  return lists
}
