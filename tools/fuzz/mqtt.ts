/** MQTT: the topics and payloads that a bridge reads from its broker. */

import { fromUtf8, utf8 } from '../../protocol/base/bytes.ts'
import { filterOf, withKeys, withNode } from '../../protocol/mqtt/device-patterns.ts'
import {
  type DeviceRule,
  parseCommandRule,
  parseOfflineRule,
  parseValuesRule,
  rulesFor,
} from '../../protocol/mqtt/device-rules.ts'
import { decodeReport } from '../../protocol/mqtt/devices.ts'
import { decodeResend, encodeDigest, encodeResend, PARTS } from '../../protocol/mqtt/digest.ts'
import {
  type Body,
  decodeAnswer,
  decodeCall,
  decodeInfo,
  decodeShout,
  decodeValue,
  encodeCall,
  encodeJson,
  encodeShout,
  encodeSiteOnline,
  encodeValue,
} from '../../protocol/mqtt/payloads.ts'
import { decodeSiteStatus } from '../../protocol/mqtt/sites.ts'
import { decodeSleeper, encodeClock, encodeKeptStatus } from '../../protocol/mqtt/sleeping-nodes.ts'
import {
  isFilter,
  isResponseTopic,
  matches,
  parseTopic,
  topicOf,
} from '../../protocol/mqtt/topics.ts'
import { attempt, inputOf, statelessTarget } from './decoders.ts'
import { expect } from './trial.ts'

const UUID = 'ab'.repeat(16)
const TOPICS = [
  'lyre/farm/status',
  'lyre/farm/shout/a%2Fb',
  'lyre/farm/reply/1',
  'lyre/farm/node/n%C3%A4/info',
  'lyre/farm/node/n/value/%25%00',
  'lyre/farm/node/n/shout/%23',
  'lyre/farm/node/n/call/valve/open',
  'zigbee/lamp/state/',
].map((topic) => utf8(topic))
const BODIES: readonly Body[] = [
  encodeSiteOnline(UUID, 7, encodeDigest(PARTS)),
  encodeResend([0, 16]),
  encodeKeptStatus(UUID, 5, 7),
  encodeClock(UUID, 7),
  encodeJson({ uuid: UUID, groups: ['g'], methods: { valve: ['open'] } }),
  encodeJson({ result: [Uint8Array.of(1, 2)] }),
  encodeJson({ error: { code: 'timeout', message: 'late' } }),
  encodeJson({ state: 'ONLINE' }),
  { payload: utf8('{"model":"a/b","id":007,"heat":nan}') },
  encodeValue({ value: { celsius: 21.5 }, group: 'a/b', keepMs: 9, ageMs: 3 }, 7),
  encodeValue({ value: Uint8Array.of(255), group: undefined, keepMs: 0, ageMs: 0 }, 7),
  encodeShout([utf8('one'), utf8(''), utf8('three')]),
  encodeCall({ args: [1, { bytes: Uint8Array.of(3) }], timeoutMs: 500 }),
]
const PATTERNS = [
  'zigbee/+/#',
  'zigbee/{node...}/{key}/',
  '+/{node}/{key...}=false,status:dead',
  'lyre/#={model}/{id}',
].map((pattern) => utf8(pattern))
const PARSERS = [parseValuesRule, parseOfflineRule, parseCommandRule]
const COMMAND = parseCommandRule('cmnd/{node}/{key}')
const DECODERS = [decodeAnswer, decodeCall, decodeInfo, decodeResend, decodeSiteStatus]

export const mqttTarget = statelessTarget('mqtt', (random, tally) => {
  const textOf = (bytes: Uint8Array) => fromUtf8(inputOf(random, tally, bytes))
  const topic = textOf(random.pick(TOPICS))
  checkTopic(topic)

  const { payload, properties } = random.pick(BODIES)
  const fields = Object.entries(properties?.userProperties ?? {})
  const userProperties = Object.fromEntries(
    fields.map(([key, text]) => [key, random.once(16) ? ['1', '2'] : textOf(utf8(`${text}`))]),
  )
  const body = {
    payload: inputOf(random, tally, payload),
    properties: { ...properties, userProperties },
  }
  attempt(() => random.pick(DECODERS)(body))
  const pattern = random.pick(PATTERNS)
  const rule = ruleOf(random.pick(PARSERS), random.once(2) ? textOf(pattern) : fromUtf8(pattern))
  if (rule !== undefined) checkDevice(rule, topic, body.payload)
  const { ageMs = 0, keepMs = 0 } = attempt(() => decodeValue(body, 9)) ?? {}
  expect(ageMs >= 0 && keepMs >= 0 && Number.isFinite(ageMs + keepMs), 'times are numbers from 0')
  const { goneMs } = decodeSleeper(body, new Map([['key', body]]), body)
  expect(goneMs >= 0, 'a node is gone for a time from 0')
  const frames = attempt(() => decodeShout(body)) ?? [body.payload]
  const bytes = frames.reduce((sum, { length }) => sum + length, 0)
  expect(bytes === body.payload.length, 'the frames of a shout are its payload')
})

function ruleOf(parse: (text: string) => DeviceRule, text: string): DeviceRule | undefined {
  try {
    return parse(text)
  } catch (error) {
    if (error instanceof SyntaxError) return undefined
    throw error
  }
}

function checkDevice(rule: DeviceRule, topic: string, payload: Uint8Array): void {
  const filter = filterOf(rule.levels)
  expect(isFilter(filter), 'a broker takes the filter of a pattern')
  if (rulesFor([rule], topic).length === 0) return
  expect(topic.startsWith('$') || matches(filter, topic), 'a filter gets all topics of its pattern')
  const { node = '' } = attempt(() => decodeReport(rule, topic, payload)) ?? {}
  const levels = withNode(COMMAND.levels, node)
  const command = (levels && withKeys(levels, [node])) ?? 'cmnd/a/b'
  expect(/^cmnd(\/[^/+#]+){2}$/.test(command), 'no name widens the topic of a command')
}

function checkTopic(text: string): void {
  const topic = parseTopic(text)
  if (topic === undefined) return
  const written = topicOf(topic)
  expect(isFilter(written) && !/[+#]/.test(written), 'a broker takes the topic of any names')
  expect(JSON.stringify(parseTopic(written)) === JSON.stringify(topic), 'names survive a topic')
  expect(!isResponseTopic(text) || topic.kind === 'reply', 'an answer replaces no other message')
}
