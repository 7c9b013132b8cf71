// Turns the events and traces of the peer machine into log records.
// Spec: log.md.

import { isUuid } from '../../../protocol/base/bytes.ts'
import type { LogEventName, LogLevel } from '../../../protocol/log/log.ts'
import type { PeerEvent, Trace } from '../../../protocol/peers/effects.ts'
import type { PeerChange } from '../node-part.ts'
import type { Recorder } from './recorder.ts'
import { TraceRateLimit } from './trace-rate-limit.ts'

/** Causes of an exit that mean that the peer broke the protocol. */
const REFUSALS: readonly string[] = ['refused', 'sequence']

/** Traces with a level and event of their own. */
const TRACES: ReadonlyMap<string, readonly [LogLevel, LogEventName]> = new Map([
  ['refused', ['warning', 'refused']],
  ['arrival-closed', ['warning', 'refused']],
  ['lost', ['warning', 'dropped']],
  ['unreachable', ['warning', 'trace']],
  ['link-lost', ['info', 'epoch']],
  ['went-on', ['info', 'epoch']],
  ['returned', ['info', 'epoch']],
  ['interfaces', ['info', 'trace']],
  ['traces-left-out', ['warning', 'trace']],
])
const OTHER_TRACE: readonly [LogLevel, LogEventName] = ['debug', 'trace']

/** Logs what happens to the peers of one node. */
export class PeerLogger {
  readonly #recorder: Recorder
  readonly #traces = new TraceRateLimit((trace) => this.#recordTrace(trace))
  /** The last trace, if it says why a peer is about to exit. */
  #drop: Trace | undefined

  constructor(recorder: Recorder) {
    this.#recorder = recorder
  }

  handlePeer(event: PeerChange): void {
    const { type, peer } = event
    switch (type) {
      case 'enter': {
        if (!this.#recorder.isWanted('info', type)) return
        const { name, endpoint } = peer
        this.#recorder.record('info', type, { peer, text: name, fields: { name, endpoint } })
        break
      }

      case 'exit':
        this.#handleExit(event)
        break
      case 'join':
      case 'leave':
        if (this.#recorder.isWanted('info', type))
          this.#recorder.record('info', type, { peer, group: event.group })
        break

      case 'evasive':
      case 'silent': {
        const level = type === 'silent' ? 'warning' : 'info'
        if (!this.#recorder.isWanted(level, type)) return
        this.#recorder.record(level, type, { peer, text: peer.name, fields: { name: peer.name } })
        break
      }
    }
  }

  handleTrace(trace: Trace, now: number): void {
    this.#drop = trace.type === 'drop' ? trace : undefined
    // HealthLogger records a sleep.
    if (trace.type === 'woke') return
    const [level, event] = TRACES.get(trace.type) ?? OTHER_TRACE
    if (this.#recorder.isWanted(level, event)) this.#traces.handleTrace(trace, now)
  }

  #handleExit({ peer, cause, lost }: PeerEvent & { readonly type: 'exit' }): void {
    const { uuid, name } = peer
    const reason = this.#drop?.uuid === uuid ? this.#drop.reason : undefined
    this.#drop = undefined

    // The node itself stops, so nothing is wrong with the peer.
    if (cause === 'stop') {
      if (this.#recorder.isWanted('debug', 'exit'))
        this.#recorder.record('debug', 'exit', { peer, text: cause })
      return
    }

    const why = reason === undefined ? cause : `${cause}: ${reason}`
    if (this.#recorder.isWanted('info', 'exit')) {
      const fields = { name, cause, lost, ...(reason !== undefined && { reason }) }
      this.#recorder.record('info', 'exit', { peer, text: why, fields })
    }

    if (cause === 'restart' && this.#recorder.isWanted('info', 'epoch')) {
      this.#recorder.record('info', 'epoch', { peer, text: 'restarted', fields: { type: cause } })
    }
    if (REFUSALS.includes(cause) && this.#recorder.isWanted('warning', 'refused')) {
      this.#recorder.record('warning', 'refused', { peer, text: why, fields: { name, cause } })
    }
    if (lost > 0 && this.#recorder.isWanted('warning', 'dropped')) {
      const text = `${lost} messages to it may not have been read`
      this.#recorder.record('warning', 'dropped', { peer, text, fields: { name, cause, lost } })
    }
  }

  #recordTrace(trace: Trace): void {
    const { type, uuid, endpoint, reason } = trace
    const [level, event] = TRACES.get(type) ?? OTHER_TRACE
    // The `uuid` of a seed is its endpoint until the node there is known.
    const peer = isUuid(uuid) ? { uuid, endpoint: endpoint ?? '' } : undefined
    const text = reason === undefined ? type : `${type}: ${reason}`
    const fields = { type, ...(endpoint !== undefined && { endpoint }) }
    this.#recorder.record(level, event, { peer, text, fields })
  }
}
