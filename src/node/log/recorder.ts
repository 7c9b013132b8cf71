// Decides whether a log record is wanted, hides its secrets, and hands it to the outputs of the log
// and to `node:diagnostics_channel`.
// Spec: log.md.

import type { Uuid } from '../../../protocol/base/bytes.ts'
import {
  LOG_EVENTS,
  LOG_LEVELS,
  type LogEventName,
  type LogFields,
  type LogLevel,
} from '../../../protocol/log/log.ts'
import { Credentials } from '../../base/credentials.ts'
import { rereadOwnSecrets } from '../../base/secret-redaction.ts'
import type { Host } from '../../host/host.ts'
import type { LogOutputs } from './log-outputs.ts'
import { type Hider, hiderOf, withoutSecrets } from './record-secrets.ts'

/**
 * A log record, as subscribers of the channels `lyre:EVENT` of `node:diagnostics_channel` get it.
 */
export interface Observation {
  /** The uuid of the node that logs. */
  readonly node: Uuid
  /** The name of this node. */
  readonly name: string
  readonly level: LogLevel
  readonly event: LogEventName
  /** The peer that the record is about. Its endpoint is empty if unknown. */
  readonly peer: { readonly uuid: Uuid; readonly endpoint: string } | undefined
  /** Empty if the record is about no group. */
  readonly group: string
  readonly text: string
  readonly fields: LogFields | undefined
}

/** The optional parts of a record. */
type Details = Partial<Pick<Observation, 'peer' | 'group' | 'text' | 'fields'>>

/** The node that logs. */
interface Author {
  readonly uuid: Uuid
  readonly name: string
  /** The fields that its records show although they have the names of credentials. */
  readonly readable?: readonly string[]
}

/** How often records that are no errors or warnings look for new secret variables. */
const REREAD_MS = 1_000

/** The name of the diagnostics channel for each event. */
const CHANNELS = {} as Record<LogEventName, string>
for (const event of Object.keys(LOG_EVENTS) as LogEventName[]) CHANNELS[event] = `lyre:${event}`

/** The one way into the log of a node. */
export class Recorder {
  /** The least severe level that the outlets get. Subscribers of a channel get all levels. */
  level: LogLevel | 'off'
  /** Undefined while no record can go to a collector. */
  outlets: LogOutputs | undefined
  /** Set by an error, and by any record of the application. Losing those is worth a warning. */
  hasImportant = false
  readonly hide: Hider
  readonly #host: Host
  readonly #author: Author
  /** The rules of `hide`, which read the variables only once for a record. */
  readonly #hideInRecord: Hider
  #hasReread = false
  #rereadAt = Number.NEGATIVE_INFINITY

  constructor(host: Host, author: Author, level: LogLevel | 'off') {
    this.#host = host
    this.#author = author
    this.level = level
    const credentials = new Credentials(author.readable)
    this.hide = hiderOf(credentials)
    this.#hideInRecord = hiderOf(credentials, () => this.#reread())
  }

  isWanted(level: LogLevel, event: LogEventName): boolean {
    return this.#isRecorded(level) || this.#host.channels.hasSubscribers(CHANNELS[event])
  }

  /** Call isWanted() first if creating the text or the fields takes time. */
  record(level: LogLevel, event: LogEventName, details: Details): void {
    const channel = CHANNELS[event]
    const isRecorded = this.#isRecorded(level)
    const isObserved = this.#host.channels.hasSubscribers(channel)
    if (!isRecorded && !isObserved) return

    const { peer, group = '' } = details
    this.#hasReread = false
    const isFailure = level === 'error' || level === 'warning'
    const hide = this.#hiderFor(event, isFailure)
    const { text, fields, json } = withoutSecrets(details, hide, isFailure)
    if (isRecorded) {
      this.hasImportant ||= level === 'error' || event === 'text'
      this.outlets?.log({
        level: LOG_LEVELS[level],
        event: LOG_EVENTS[event],
        peer,
        group,
        text,
        fields,
        json,
      })
    }

    if (!isObserved) return
    const { uuid: node, name } = this.#author
    const about = peer && { uuid: peer.uuid, endpoint: peer.endpoint }
    const observation: Observation = { node, name, level, event, peer: about, group, text, fields }
    this.#host.channels.publish(channel, observation)
  }

  #hiderFor(event: LogEventName, isFailure: boolean): Hider {
    const hide = this.#hideInRecord
    // These records quote the errors of the program.
    if (event === 'warning' || event === 'crash') return hide.forError?.() ?? hide

    const now = this.#host.clock.now()
    if (isFailure || now >= this.#rereadAt) {
      this.#rereadAt = now + REREAD_MS
      this.#reread()
    }
    return hide
  }

  #reread(): void {
    if (!this.#hasReread) rereadOwnSecrets()
    this.#hasReread = true
  }

  #isRecorded(level: LogLevel): boolean {
    if (this.outlets === undefined || this.level === 'off') return false
    return LOG_LEVELS[level] <= LOG_LEVELS[this.level]
  }
}
