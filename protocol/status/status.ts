// The message in which a node tells a peer what is wrong with it.
// Spec: status.md.

import { cut, fromUtf8, utf8 } from '../base/bytes.ts'
import { WireError } from '../base/errors.ts'
import { jsonExcess, measureJson } from '../base/json-size.ts'

/** The channel that a node opens in order to ask. */
export const STATUS_CHANNEL = 'lyre/status'
/** The largest message. */
export const STATUS_BYTES_MAX = 16_384
/** The longest code, subject or version, in bytes. */
export const PROBLEM_WORD_BYTES_MAX = 255
/** The longest text, in bytes. */
export const PROBLEM_TEXT_BYTES_MAX = 1_000

/** Something that is wrong right now. It begins, lasts and ends. */
export interface Problem {
  /** Its kind, such as `no-majority`. Later versions and programs add codes. */
  readonly code: string
  /** Tells apart the cases of one code, such as `list-in-doubt`. Most problems have none. */
  readonly cause?: string
  /**
   * The feed, role, peer, offer, method or site that it is about. Empty if it is about the node.
   */
  readonly subject: string
  /** The name of a missing peer, if `subject` also has its id because others share that name. */
  readonly peerName?: string
  /** The short id of the version whose update waits or has failed. */
  readonly version?: string
  /**
   * The cause and the remedy. It can contain words of peers: remove control characters before you
   * print it.
   */
  readonly text: string
  /** `problem`: somebody has to act. `warning`: it may be intended, or harmless. */
  readonly severity: 'problem' | 'warning'
  /** How long the problem has lasted. For a loss, the time since the most recent loss. */
  readonly ageMs: number
  /** How many things were lost. Null unless it is a loss. */
  readonly count: number | null
}

type Detail = 'cause' | 'peerName' | 'version'

/** The status that a node reports about itself. */
export interface NodeStatus {
  /** The time since its start(). */
  readonly uptimeMs: number
  /** The version of the files that its updates have installed. Null if it takes no updates. */
  readonly version: string | null
  /** How many of the node's peers are responsive and have been connected for a while. */
  readonly peerCount: number
  /** Its wall clock, in milliseconds since 1970. */
  readonly wallMs?: number
  /** The version of its Lyre. */
  readonly lyreVersion?: string
  /** The worst first. */
  readonly problems: readonly Problem[]
  /** How many more problems it has. */
  readonly omittedCount: number
}

/** From this difference on, a clock counts as wrong. */
export const CLOCK_SLACK_MS = 60_000

/**
 * The channel that a node opens to acknowledge a peer's data losses. Its name includes the total
 * count, so it excludes later losses.
 */
export function channelOfAcknowledgement(uuid: string, problems: readonly Problem[]): string {
  return `${STATUS_CHANNEL}/seen/${uuid}/${problems.reduce((sum, { count }) => sum + (count ?? 0), 0)}`
}

/** The text of a problem, with its subject if the text does not name that. */
export function wholeTextOf({ subject, text }: Pick<Problem, 'subject' | 'text'>): string {
  // Compare whole words, so that `2` is not found in `I2C`.
  const wordsOf = (words: string) => ` ${words.replace(/[\s:,;]+/g, ' ')} `
  return subject === '' || wordsOf(text).includes(wordsOf(subject)) ? text : `${subject}: ${text}`
}

/**
 * A problem's subject for a node whose name is not unique: the name plus a short id.
 * @param id its stable id, or else its uuid.
 */
export function taggedName(name: string, id: string): string {
  return `${name} (${id.slice(0, 6)})`
}

/** Encodes as many of the problems as fit, and counts the others. */
export function encodeStatus(status: NodeStatus, bytesMax = STATUS_BYTES_MAX): Uint8Array {
  const { problems, omittedCount } = status
  const encode = (count: number): Uint8Array => {
    const fitting = { problems: problems.slice(0, count) }
    const omitted = { omittedCount: omittedCount + problems.length - count }
    return utf8(JSON.stringify({ ...status, ...fitting, ...omitted }))
  }
  let leftBytes = Math.min(bytesMax, STATUS_BYTES_MAX) - encode(0).length
  const count = problems.findIndex((problem) => {
    leftBytes -= utf8(JSON.stringify(problem)).length + 1
    return leftBytes < 0
  })
  return encode(count < 0 ? problems.length : count)
}

/** @throws WireError if it is no status. */
export function decodeStatus(bytes: Uint8Array): NodeStatus {
  const excess = jsonExcess(measureJson(bytes), 4 * STATUS_BYTES_MAX)
  if (excess !== undefined || bytes.length > STATUS_BYTES_MAX) {
    throw new WireError('status.md 3.1', `a status has ${excess ?? `${bytes.length} bytes`}`)
  }
  const { uptimeMs, version, peerCount, wallMs, lyreVersion, problems, omittedCount } = Object(
    parse(bytes),
  )
  if (![uptimeMs, peerCount, omittedCount].every(isCount) || !Array.isArray(problems)) {
    throw new WireError('status.md 3.2', 'a status lacks a field')
  }
  const known = problems.map(readProblem).filter((problem) => problem !== undefined)
  return {
    uptimeMs,
    version: typeof version === 'string' ? cut(version, PROBLEM_WORD_BYTES_MAX) : null,
    peerCount,
    ...(Number.isSafeInteger(wallMs) && { wallMs }),
    ...(typeof lyreVersion === 'string' && {
      lyreVersion: cut(lyreVersion, PROBLEM_WORD_BYTES_MAX),
    }),
    problems: known,
    omittedCount: omittedCount + problems.length - known.length,
  }
}

/**
 * Reads a problem from parsed JSON, and cuts its texts.
 * @returns undefined if it is none.
 */
export function readProblem(json: unknown): Problem | undefined {
  const { code, cause, peerName, version, subject, text, severity, ageMs, count } = Object(json)
  const hasTexts = [code, subject, text].every((field) => typeof field === 'string')
  if (!hasTexts || !isCount(ageMs)) return undefined

  const details = {
    cause: typeof cause === 'string' ? cause : undefined,
    peerName: typeof peerName === 'string' ? peerName : undefined,
    version: typeof version === 'string' ? version : undefined,
  }
  return {
    code: cut(code, PROBLEM_WORD_BYTES_MAX),
    ...cutDetails(details),
    subject: cut(subject, PROBLEM_WORD_BYTES_MAX),
    text: cut(text, PROBLEM_TEXT_BYTES_MAX),
    severity: severity === 'warning' ? severity : 'problem',
    ageMs,
    count: isCount(count) ? count : null,
  }
}

/** The optional words of a problem, cut to their limit, and without those that are undefined. */
export function cutDetails({
  cause,
  peerName,
  version,
}: Readonly<Record<Detail, string | undefined>>): Pick<Problem, Detail> {
  return {
    ...(cause !== undefined && { cause: cut(cause, PROBLEM_WORD_BYTES_MAX) }),
    ...(peerName !== undefined && { peerName: cut(peerName, PROBLEM_WORD_BYTES_MAX) }),
    ...(version !== undefined && { version: cut(version, PROBLEM_WORD_BYTES_MAX) }),
  }
}

function parse(bytes: Uint8Array): unknown {
  try {
    return JSON.parse(fromUtf8(bytes))
  } catch {
    return undefined
  }
}

function isCount(value: unknown): value is number {
  return Number.isSafeInteger(value) && (value as number) >= 0
}
