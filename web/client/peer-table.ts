// The peers and live values that a tab knows. It turns lines of the server into the events that
// programs in Node.js get.

import type { Peer } from '../../protocol/peers/peer/peer-record.ts'
import type { PeerValue } from '../../protocol/values/peer-values.ts'
import type { HeardEvent, LyreEvent } from '../../src/node/events/events.ts'
import { bytesIn } from '../shared/json-encoding.ts'
import type { TabLine } from '../shared/tab-protocol.ts'

/** An event as the server sends it. Which fields are present depends on `event`. */
interface EventLine extends Omit<Peer, 'groups' | 'state'> {
  readonly event: LyreEvent['type'] | 'heard' | 'overrun'
  readonly time: number
  readonly group: string
  readonly content?: readonly unknown[]
  readonly key: string
  readonly value: unknown
  readonly ageMs?: number
  /** On the clock of the server. */
  readonly setAt?: number
  readonly keepMs?: number
}

export class PeerBook {
  readonly peers = new Map<string, Peer>()
  readonly #values = new Map<string, Omit<PeerValue, 'ageMs' | 'isOld'> & { at: number }>()
  readonly #serverNow: () => number

  constructor(serverNow: () => number) {
    this.#serverNow = serverNow
  }

  values(): PeerValue[] {
    return Array.from(this.#values.values(), ({ at, ...known }) => {
      return { ...known, ageMs: this.#ageOf(at), isOld: !this.peers.has(known.peer.uuid) }
    })
  }

  read(line: TabLine): LyreEvent | HeardEvent | undefined {
    const {
      event: type,
      time: _,
      uuid,
      name,
      endpoint,
      headers,
      device,
      ...fields
    } = line as unknown as EventLine
    if (type === 'warning' || type === 'overrun') return { type, ...fields } as unknown as LyreEvent

    if (type === 'enter')
      this.peers.set(uuid, { uuid, name, endpoint, headers, groups: [], state: 'entered' })
    let peer = this.peers.get(uuid)
    // Each line repeats the peer's device, because its roles can change.
    if (peer !== undefined && device !== undefined) {
      peer = { ...peer, device }
      this.peers.set(uuid, peer)
    }

    if (type === 'value') return this.#readValue(uuid, fields)
    if (peer === undefined) return undefined

    const { group, content } = fields
    if (type === 'join') peer = { ...peer, groups: [...peer.groups, group] }
    if (type === 'leave') peer = { ...peer, groups: peer.groups.filter((each) => each !== group) }
    if (type === 'evasive' || type === 'silent') peer = { ...peer, state: type }
    if (type === 'heard') peer = { ...peer, state: 'entered' }

    if (type === 'exit') this.peers.delete(uuid)
    else this.peers.set(uuid, peer)
    return { type, peer, ...fields, ...(content && { content: content.map(frameOf) }) } as LyreEvent
  }

  /** Synthetic event lines that delete all values and make all peers exit. */
  exitLines(cause: 'link' | 'stop'): TabLine[] {
    return [
      ...this.values().map(({ peer: { uuid }, key, group, keepMs }) => {
        return { event: 'value', uuid, key, group, keepMs }
      }),
      ...Array.from(this.peers.keys(), (uuid) => ({ event: 'exit', uuid, cause, lost: 0 })),
    ]
  }

  #ageOf(setAt: number): number {
    return Math.max(0, Math.round(this.#serverNow() - setAt))
  }

  #readValue(
    uuid: string,
    {
      key,
      value: json,
      ageMs = 0,
      setAt = this.#serverNow() - ageMs,
      group,
      keepMs = 0,
    }: Pick<EventLine, 'key' | 'value' | 'ageMs' | 'setAt' | 'group' | 'keepMs'>,
  ): LyreEvent | undefined {
    const former = this.#values.get(uuid + key)
    const peer = this.peers.get(uuid) ?? former?.peer
    if (peer === undefined) return undefined
    const value = bytesIn(json, 'base64')
    const known = { peer, key, value, keepMs, ...(group !== undefined && { group }) }
    if (value === undefined) this.#values.delete(uuid + key)
    else this.#values.set(uuid + key, { ...known, at: setAt })
    const trueAgeMs = value === undefined ? ageMs : Math.max(ageMs, this.#ageOf(setAt))
    return { type: 'value', ...known, ageMs: trueAgeMs, previous: former?.value }
  }
}

function frameOf(json: unknown): unknown {
  return typeof json === 'string' ? new TextEncoder().encode(json) : bytesIn(json, 'base64')
}
