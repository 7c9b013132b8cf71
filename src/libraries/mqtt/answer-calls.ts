// Lets clients of the broker call the listed methods.
// Spec: mqtt.md.

import { WireError } from '../../../protocol/base/errors.ts'
import { isListedCall } from '../../../protocol/mqtt/mqtt.ts'
import {
  type Answer,
  type Body,
  decodeCall,
  encodeExactly,
  encodeJson,
} from '../../../protocol/mqtt/payloads.ts'
import {
  ANY,
  isResponseTopic,
  parseTopic,
  type Topic,
  topicOf,
} from '../../../protocol/mqtt/topics.ts'
import { type Lyre, onAbort, TimeoutError, withoutOwnSecrets } from '../kit.ts'
import { CallError, defineService, methodOf, use } from '../services/index.ts'
import { excessOf } from './connection.ts'
import type { Message, Session } from './session.ts'

/**
 * The byte budget for the payloads of all running calls. Each call counts as at least 1/1024 of it.
 */
const RUNNING_BYTES_MAX = 4_194_304
/** A node that has just entered needs a moment to announce its services. */
const FIND_MS = 1_000

type CallTopic = Extract<Topic, { kind: 'call' }>

/**
 * Answers calls until the session ends.
 * @param caller the node that makes them in the site.
 */
export function answerCalls(session: Session, caller: Lyre): void {
  const calls = new RunningCalls(session, caller)
  const { site } = session.settings
  const filter = topicOf({ kind: 'call', site, node: ANY, service: ANY, method: ANY })
  session.subscribe(filter, { retained: false }, (message) => calls.handleMessage(message))
}

class RunningCalls {
  readonly #session: Session
  readonly #caller: Lyre
  /** The abort controllers of the running calls that can be cancelled, keyed by idOf(). */
  readonly #cancels = new Map<string, AbortController>()
  #bytes = 0

  constructor(session: Session, caller: Lyre) {
    this.#session = session
    this.#caller = caller
  }

  handleMessage(message: Message): void {
    const topic = parseTopic(message.topic)
    const { responseTopic } = message.properties ?? {}
    if (topic?.kind !== 'call')
      throw new WireError('mqtt.md 1.3', 'a name in its topic is empty or wrongly escaped')
    if (
      responseTopic !== undefined &&
      !isResponseTopic(responseTopic, this.#session.settings.discoveryPrefix)
    ) {
      throw new WireError(
        'mqtt.md 5.4',
        'its response topic is not allowed: use lyre/SITE/reply/ID',
      )
    }
    const id = idOf(message)
    const cancel = id !== undefined && message.payload.length === 0 && this.#cancels.get(id)
    if (cancel) cancel.abort()
    else void this.#answer(topic, message, id)
  }

  async #answer(topic: CallTopic, message: Message, id: string | undefined): Promise<void> {
    const session = this.#session
    const cancel = new AbortController()
    const unlisten = onAbort(session.signal, () => cancel.abort())
    if (id !== undefined) this.#cancels.set(id, cancel)

    const outcome = await this.#call(topic, message, cancel.signal).then(
      (result): Answer => ({ result }),
      errorOf,
    )
    unlisten()
    if (id !== undefined && this.#cancels.get(id) === cancel) this.#cancels.delete(id)
    if (cancel.signal.aborted) return

    // Abort even after success, to end any stream that the method returned: streams are not
    // bridged.
    cancel.abort()

    const { responseTopic, correlationData } = message.properties ?? {}
    if (responseTopic !== undefined) {
      const correlated = ({ payload, properties }: Body): Body => ({
        payload,
        properties: { ...properties, ...(correlationData && { correlationData }) },
      })
      const body = correlated(encodeAnswer(outcome))
      const excess = await excessOf(session, responseTopic, body)
      session.publish(responseTopic, excess === undefined ? body : correlated(refusalOf(excess)))
    } else if ('error' in outcome) {
      const { code, message: cause } = outcome.error
      session.warn(
        'mqtt-dropped',
        `a call from ${message.topic} has failed: ${cause}`,
        `${code} ${message.topic}`,
      )
    }
  }

  async #call(
    { node, service, method }: CallTopic,
    message: Message,
    signal: AbortSignal,
  ): Promise<unknown> {
    const { site, calls } = this.#session.settings
    if (!isListedCall(calls, service, method)) {
      throw new CallError(
        'method',
        `the bridge of ${site} does not list ${service}.${method} in calls (--call)`,
      )
    }

    const { args, timeoutMs } = decodeCall(message)
    const peer = this.#caller.peer(this.#session.nodes.get(node)?.uuid ?? '')
    if (peer === undefined || peer.state === 'silent')
      throw new CallError('unserved', `${node} is offline at ${site}`)

    const bytes = Math.max(message.payload.length, RUNNING_BYTES_MAX / 1_024)
    if (this.#bytes + bytes > RUNNING_BYTES_MAX)
      throw new CallError('busy', `the bridge of ${site} has too many calls`)

    this.#bytes += bytes
    try {
      const options = { ...(peer !== undefined && { peer }), timeoutMs, findMs: FIND_MS, signal }
      const result = await methodOf(
        use(this.#caller, defineService(service), options),
        method,
      )(...args)
      if (!(Symbol.asyncIterator in Object(result))) return result
      throw new CallError(
        'result',
        `${service}.${method} returns a stream, and streams do not cross to MQTT`,
      )
    } finally {
      this.#bytes -= bytes
    }
  }
}

/** The id by which a caller can cancel its call. Undefined without correlation data. */
function idOf({ topic, properties }: Message): string | undefined {
  const { responseTopic, correlationData } = properties ?? {}
  return correlationData && `${topic}#${responseTopic}#${correlationData.join()}`
}

function errorOf(error: unknown): Answer {
  if (error instanceof CallError) return { error: { code: error.code, message: error.reason } }
  const { message } = Object(error)
  if (error instanceof TimeoutError) return { error: { code: 'timeout', message } }
  const text = withoutOwnSecrets(`the call cannot be made, because ${message}`)
  return { error: { code: 'arguments', message: text } }
}

function encodeAnswer(answer: Answer): Body {
  try {
    return encodeExactly(answer)
  } catch (error) {
    return refusalOf(Object(error).message)
  }
}

function refusalOf(cause: string): Body {
  const message = withoutOwnSecrets(`the result cannot cross to MQTT: ${cause}`)
  return encodeJson({ error: { code: 'result', message } })
}
