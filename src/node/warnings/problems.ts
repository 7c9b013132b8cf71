// The current problems of a node. The part that owns a problem raises and clears it. A problem
// about lost data stays for a day.

import { cut } from '../../../protocol/base/bytes.ts'
import { NEVER } from '../../../protocol/base/time.ts'
import {
  cutDetails,
  PROBLEM_TEXT_BYTES_MAX,
  PROBLEM_WORD_BYTES_MAX,
  type Problem,
} from '../../../protocol/status/status.ts'
import { Credentials } from '../../base/credentials.ts'
import { NodeRegistry } from '../../base/node-registry.ts'
import { hideSecrets } from '../../base/secret-redaction.ts'

/**
 * A problem of this node has begun, changed or ended. Only handlers get this event: it is no
 * `LyreEvent` of events().
 */
export interface ProblemEvent {
  readonly type: 'problem'
  readonly problem: Problem
  readonly isOver: boolean
}

/** The options of a problem, in addition to its code and its text. */
export interface ProblemOptions {
  readonly subject?: string | undefined
  /** The field `cause` of the problem. */
  readonly cause?: string | undefined
  readonly peerName?: string | undefined
  readonly version?: string | undefined
  /** Tells apart several problems of one owner with the same code. Default: the subject. */
  readonly topic?: string | undefined
  /** Default: `problem`. */
  readonly severity?: Problem['severity'] | undefined
  /** The problem shows only after this time, because it usually ends by itself. */
  readonly afterMs?: number | undefined
  /**
   * The problem expires after this time unless it is raised again, for owners that cannot detect
   * its end.
   */
  readonly lastsMs?: number | undefined
  /** How long the problem has already lasted. */
  readonly ageMs?: number | undefined
}

/** A problem about lost data, as the state folder saves it. */
export interface Loss extends Problem {
  readonly topic: string
}

/** How long lost data stays listed as a problem. */
export const LOSS_MS = 86_400_000
/** The most problems of one owner and code, because peers can cause any number of them. */
export const KIND_ENTRIES_MAX = 1_024
const ENTRIES_MAX = 8_192
/** The code of the problem that stands in for all that exceeded the limits. */
const OMITTED = 'problems-omitted'
/**
 * Beyond this many problems with one code, the rest are listed last, so that they do not push other
 * codes out of a status message.
 */
const PROMINENT_MAX = 16

interface Entry {
  readonly topic: string
  shownAt: number
  beganAt: number
  endsAt: number
  fields: Omit<Problem, 'ageMs'>
}

/** The entries of one owner and code, by their topic. */
type Kind = Map<string, Entry>

export const PROBLEMS = new NodeRegistry<Problems>()

/** The problems of one node, over all its starts and stops. */
export class Problems {
  /** Called after each change. The callback must not call this object synchronously. */
  onChange: () => void = () => {}
  readonly #now: () => number
  readonly #credentials: Credentials
  /** The problems by owner and code. This object itself owns those about lost data. */
  readonly #owners = new Map<object, Map<string, Kind>>()
  #entryCount = 0
  readonly #versions = new Map<object, string>()
  /** The fields of each entry as takeEvents() last reported them. */
  #reported = new Map<Entry, Entry['fields']>()

  /** Undefined unless `node` is a node. */
  static of(node: object): Problems | undefined {
    return PROBLEMS.get(node)
  }

  constructor(now: () => number, credentials = new Credentials()) {
    this.#now = now
    this.#credentials = credentials
  }

  /**
   * Begins a problem, or changes its text.
   * @returns a function that ends it, without affecting a later problem with the same topic.
   */
  raise(owner: object, code: string, text: string, options: ProblemOptions = {}): () => void {
    const entry = this.#put(owner, { code, text, count: null }, options)
    return () => {
      const isThere = entry && this.#owners.get(owner)?.get(code)?.get(entry.topic) === entry
      if (isThere) this.clear(owner, code, entry.topic)
    }
  }

  /** Ends the problems of an owner: all, those with a code, or the one with a topic. */
  clear(owner: object, code?: string, topic?: string): void {
    const key = topic === undefined ? undefined : keyOf(topic)
    this.#remove((entry) => key === undefined || entry.topic === key, owner, code)
  }

  /** Ends the problems that have this owner and code, except those whose topic is in `topics`. */
  keep(owner: object, code: string, topics: readonly string[]): void {
    const keys = topics.map(keyOf)
    this.#remove((entry) => !keys.includes(entry.topic), owner, code)
  }

  /**
   * Adds to the count of a problem about lost data.
   * @param textOf makes its text from the new total.
   */
  lose(
    code: string,
    count: number,
    textOf: (sum: number) => string,
    options: Pick<ProblemOptions, 'subject' | 'topic' | 'severity'>,
  ): void {
    const now = this.#now()
    const topic = keyOf(options.topic ?? options.subject ?? '')
    const before = this.#owners.get(this)?.get(code)?.get(topic)
    const sum =
      count + (before !== undefined && now < before.endsAt ? (before.fields.count ?? 0) : 0)
    const entry = this.#put(
      this,
      { code, text: textOf(sum), count: sum },
      { ...options, lastsMs: LOSS_MS },
    )
    if (entry !== undefined) entry.beganAt = now
  }

  /** Ends the problems about lost data, because an operator has acknowledged them. */
  endLosses(): void {
    this.#remove(({ fields }) => fields.count !== null, this)
  }

  /** Restores a problem about lost data that an earlier process has saved. */
  restore({ code, text, count, ...options }: Loss): void {
    this.#put(this, { code, text, count }, { ...options, lastsMs: LOSS_MS - options.ageMs })
  }

  /** The current problems, sorted by severity (worst first) and then by age (oldest first). */
  list(): Problem[] {
    // The checks of a simulation call this after each event.
    if (this.#entryCount === 0) return []

    const now = this.#now()
    const ranked: { readonly problem: Problem; readonly rank: number }[] = []
    for (const kind of this.#kinds()) {
      const problems = shownOf(kind, now).map((entry) => problemOf(entry, now))
      if (problems.length > PROMINENT_MAX) problems.sort(bySeverityAndAge)
      problems.forEach((problem, index) => {
        ranked.push({ problem, rank: 2 * mildnessOf(problem) + Number(index >= PROMINENT_MAX) })
      })
    }
    return ranked
      .sort((one, other) => one.rank - other.rank || other.problem.ageMs - one.problem.ageMs)
      .map(({ problem }) => problem)
  }

  losses(): Loss[] {
    const now = this.#now()
    return this.#shown(now)
      .filter(({ fields }) => fields.count !== null)
      .map((entry) => ({ ...problemOf(entry, now), topic: entry.topic }))
  }

  /**
   * The versions of the files that updates have installed, which a status shows beside the
   * problems.
   */
  get version(): string | null {
    const versions = [...this.#versions.values()].join(', ')
    return versions === '' ? null : cut(versions, PROBLEM_WORD_BYTES_MAX)
  }

  setVersion(owner: object, version: string | undefined): void {
    if (version === this.#versions.get(owner)) return
    if (version === undefined) this.#versions.delete(owner)
    else this.#versions.set(owner, version)
    this.onChange()
  }

  /** The changes since the last call. */
  takeEvents(): ProblemEvent[] {
    const now = this.#now()
    for (const owner of this.#owners.keys()) this.#remove(({ endsAt }) => now >= endsAt, owner)
    const before = this.#reported
    this.#reported = new Map(this.#shown(now).map((entry) => [entry, entry.fields]))
    const eventOf = (entry: Entry): ProblemEvent => {
      return { type: 'problem', problem: problemOf(entry, now), isOver: !this.#reported.has(entry) }
    }
    return [...new Set([...before.keys(), ...this.#reported.keys()])]
      .filter((entry) => before.get(entry) !== this.#reported.get(entry))
      .map(eventOf)
  }

  /** When the next problem appears or expires by itself. */
  pollTimeout(): number {
    let at = NEVER
    for (const kind of this.#kinds()) {
      for (const entry of kind.values()) {
        at = Math.min(at, this.#reported.has(entry) ? NEVER : entry.shownAt, entry.endsAt)
      }
    }
    return at
  }

  #put(
    owner: object,
    { code, text, count }: Pick<Problem, 'code' | 'text' | 'count'>,
    {
      cause,
      peerName,
      version,
      subject = '',
      topic = subject,
      severity = 'problem',
      afterMs = 0,
      lastsMs = NEVER,
      ageMs = 0,
    }: ProblemOptions,
  ): Entry | undefined {
    const now = this.#now()
    const kinds = this.#owners.get(owner) ?? new Map<string, Kind>()
    const kind: Kind = kinds.get(code) ?? new Map()
    const key = keyOf(topic)
    const known = kind.get(key)

    const isFull = this.#entryCount >= ENTRIES_MAX || kind.size >= KIND_ENTRIES_MAX
    if (known === undefined && isFull && !(owner === this && code === OMITTED)) {
      const text = `there were too many problems, and some are not listed, such as one with the code ${code}: mend the others`
      this.#put(
        this,
        { code: OMITTED, text, count: null },
        { severity, topic: severity, lastsMs: LOSS_MS },
      )
      return undefined
    }

    this.#owners.set(owner, kinds.set(code, kind))
    const hide = (given: string): string => this.#credentials.maskErrorText(hideSecrets(given))
    const shown = {
      ...cutDetails({
        cause: cause && hide(cause),
        peerName: peerName && hide(peerName),
        version,
      }),
      subject: cut(hide(subject), PROBLEM_WORD_BYTES_MAX),
      text: cut(hide(text), PROBLEM_TEXT_BYTES_MAX),
    }
    const fields = { code, ...shown, severity, count }
    const shownAt = now + afterMs
    const entry = known ?? { topic: key, beganAt: now - ageMs, shownAt, endsAt: now, fields }

    const hasChanged =
      known === undefined || shownAt < known.shownAt || !isSame(known.fields, fields)
    entry.shownAt = Math.min(entry.shownAt, shownAt)
    entry.endsAt = now + lastsMs
    if (!hasChanged) return entry

    if (known === undefined) this.#entryCount++
    entry.fields = fields
    kind.set(key, entry)
    this.onChange()
    return entry
  }

  #remove(isMeant: (entry: Entry) => boolean, owner: object, code?: string): void {
    const kinds = this.#owners.get(owner)
    if (kinds === undefined) return
    const before = this.#entryCount
    for (const [name, kind] of kinds) {
      if (code !== undefined && name !== code) continue
      for (const entry of kind.values()) {
        if (!isMeant(entry)) continue
        kind.delete(entry.topic)
        this.#entryCount--
      }
      if (kind.size === 0) kinds.delete(name)
    }
    if (kinds.size === 0) this.#owners.delete(owner)
    if (this.#entryCount < before) this.onChange()
  }

  #shown(now: number): Entry[] {
    return this.#kinds().flatMap((kind) => shownOf(kind, now))
  }

  #kinds(): Kind[] {
    const all: Kind[] = []
    for (const kinds of this.#owners.values()) for (const kind of kinds.values()) all.push(kind)
    return all
  }
}

function shownOf(kind: Kind, now: number): Entry[] {
  const shown: Entry[] = []
  for (const entry of kind.values()) {
    if (now >= entry.shownAt && now < entry.endsAt) shown.push(entry)
  }
  return shown
}

function bySeverityAndAge(one: Problem, other: Problem): number {
  return mildnessOf(one) - mildnessOf(other) || other.ageMs - one.ageMs
}

function mildnessOf({ severity }: Problem): number {
  return Number(severity === 'warning')
}

function keyOf(topic: string): string {
  return cut(topic, PROBLEM_TEXT_BYTES_MAX)
}

function problemOf({ fields, beganAt }: Entry, now: number): Problem {
  return { ...fields, ageMs: Math.max(0, Math.round(now - beganAt)) }
}

function isSame(one: Entry['fields'], other: Entry['fields']): boolean {
  return (
    one.text === other.text &&
    one.cause === other.cause &&
    one.severity === other.severity &&
    one.count === other.count
  )
}
