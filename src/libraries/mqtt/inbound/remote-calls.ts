// Calls that proxies pass on to the nodes of linked sites, and the answers that come back.
// Spec: sites.md.

import { bytesToUuid, fromUtf8, NO_BYTES, utf8 } from '../../../../protocol/base/bytes.ts'
import { type Body, CALL_MS, decodeAnswer, encodeCall } from '../../../../protocol/mqtt/payloads.ts'
import { topicOf } from '../../../../protocol/mqtt/topics.ts'
import { onAbort } from '../../kit.ts'
import { CallError } from '../../services/index.ts'
import { excessOf } from '../connection.ts'
import type { Session } from '../session.ts'

/** The open calls of one session. */
export class RemoteCalls {
  readonly #session: Session
  readonly #responseTopic: string
  readonly #open = new Map<string, (answer: Body) => void>()
  #count = 0

  constructor(session: Session) {
    this.#session = session
    const id = bytesToUuid(session.lyre.randomBytes(16))
    this.#responseTopic = topicOf({ kind: 'reply', site: session.settings.site, id })
    session.subscribe(this.#responseTopic, { retained: false }, (message) => {
      this.#open.get(fromUtf8(message.properties?.correlationData ?? NO_BYTES))?.(message)
    })
  }

  /**
   * Calls the method of a topic, and waits for its answer.
   * @param signal cancels the call. It is aborted when the caller gives up, and when the proxy
   *   stops.
   * @throws CallError with the code and the message that the other site answers.
   */
  async call(topic: string, args: readonly unknown[], signal: AbortSignal): Promise<unknown> {
    const session = this.#session
    const id = `${++this.#count}`
    const address = { responseTopic: this.#responseTopic, correlationData: utf8(id) }
    const { payload, properties } = encodeArguments(args)
    const call = { payload, properties: { ...properties, ...address } }

    // Publish before awaiting the size probe, so that a later call cannot overtake this one.
    const isSent =
      payload.length <= session.payloadBytesMax(topic, call) && session.publish(topic, call)
    const excess = await excessOf(session, topic, call)
    if (excess !== undefined) throw refusalOf(excess)
    if (!isSent) {
      throw new CallError(
        'busy',
        'the broker is not connected or too slow, so the call has not run',
      )
    }

    const body = await new Promise<Body | undefined>((resolve) => {
      this.#open.set(id, resolve)
      onAbort(signal, () => resolve(undefined))
      if (signal.aborted) resolve(undefined)
    })
    this.#open.delete(id)
    if (body !== undefined) return resultOf(body)

    session.publish(topic, { payload: NO_BYTES, properties: address })
    throw signal.reason
  }
}

function encodeArguments(args: readonly unknown[]): Body {
  // Drop trailing undefined arguments, because they say nothing, and plain JSON would turn them
  // into null.
  const given = args.slice(0, args.findLastIndex((argument) => argument !== undefined) + 1)
  try {
    return encodeCall({ args: given, timeoutMs: CALL_MS.max })
  } catch (error) {
    throw refusalOf((error as Error).message)
  }
}

function refusalOf(cause: string): CallError {
  return new CallError('arguments', `the arguments cannot cross the broker: ${cause}`)
}

function resultOf(body: Body): unknown {
  let answer: ReturnType<typeof decodeAnswer>
  try {
    answer = decodeAnswer(body)
  } catch (error) {
    throw new CallError(
      'result',
      `the answer from the broker is broken: ${(error as Error).message}`,
    )
  }
  if ('error' in answer) throw new CallError(answer.error.code, answer.error.message)
  return answer.result
}
