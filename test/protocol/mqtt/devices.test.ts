import t from 'tap'
import { fromUtf8, utf8 } from '../../../protocol/base/bytes.ts'
import {
  filterOf,
  parseLevels,
  withKeys,
  withNode,
} from '../../../protocol/mqtt/device-patterns.ts'
import {
  parseCommandRule,
  parseIgnoreRule,
  parseOfflineRule,
  parseValuesRule,
  rulesBehind,
  rulesFor,
} from '../../../protocol/mqtt/device-rules.ts'
import { decodeReport, encodeCommand } from '../../../protocol/mqtt/devices.ts'
import { wholeList } from '../../support/list-patterns.ts'

const read = (pattern: string, topic: string, payload: string, parse = parseValuesRule) =>
  decodeReport(parse(pattern), topic, utf8(payload))
const dataOf = (payload: string) => read('{node}/{key}', 'a/b', payload).values[0][1]

t.test('{node} or the first + names the device (devices.md 1.1, 2.2)', async (t) => {
  for (const [pattern, topic, node, filter = pattern] of [
    ['tele/+/SENSOR', 'tele/plug/SENSOR', 'plug'],
    ['+/sensor/+/state', 'attic/sensor/humidity/state', 'attic'],
    ['z/+/#', 'z/Küche 100%', 'Küche 100%'],
    ['a=b/{1f-2e}/+', 'a=b/{1f-2e}/c', 'c'],
    ['+/{key}', 'a/b', 'a', '+/+'],
    ['+/{node}/x/{node}', 'a/b/x/c', 'b/c', '+/+/x/+'],
    ['r/+/devices/{node...}/{key}', 'r/pi/devices/Nexus/1/7/heat', 'Nexus/1/7', 'r/+/devices/#'],
  ]) {
    t.equal(read(pattern, topic, '1').node, node)
    t.equal(filterOf(parseValuesRule(pattern).levels), filter)
  }
  const rules = ['z/{node...}/state', 'y/{node}'].map(parseValuesRule)
  for (const topic of ['z/state', 'z', 'z/a/b', 'y', 'y/a/b']) t.same(rulesFor(rules, topic), [])
  t.throws(() => read('tele/+/SENSOR', 'tele//SENSOR', '1'), /names the device is empty/)
})

t.test(
  'the fields of an object become values, unless there is a {key} (devices.md 1.2)',
  async (t) => {
    const payload = '{"ENERGY":{"Power":45},"Unit":null}'
    t.strictSame(read('+/#', 'plug/SENSOR', payload).values, [
      ['ENERGY', { Power: 45 }],
      ['Unit', null],
    ])
    t.strictSame(read('+/{key...}', 'plug/a/b', payload).values, [['a/b', JSON.parse(payload)]])
    t.strictSame(read('z/+', 'z/lamp', '{"state":"ON"}').values, [['state', 'ON']])
    t.strictSame(read('z/+', 'z/lamp', '{"state":"offline","a":1}').type, 'values')
    t.throws(() => read('z/+', 'z/lamp', ' {"state":"O'), /it is no JSON/)
  },
)

t.test('another payload is one value, named by the last level (devices.md 1.2)', async (t) => {
  const payloads = { '21.50': 21.5, true: true, ON: 'ON', '[1]': [1], '[x': '[x' }
  for (const [payload, value] of Object.entries(payloads)) {
    t.strictSame(read('stat/+/POWER', 'stat/plug/POWER', payload).values, [['POWER', value]])
  }
  const bytes = Uint8Array.of(0xff, 0xd8, 0)
  t.strictSame(decodeReport(parseValuesRule('+/#'), 'door/image/', bytes).values, [
    ['image', bytes],
  ])
})

t.test(
  'online and offline tell whether a device is there (devices.md 1.3, 1.4, 3.1)',
  async (t) => {
    for (const [topic, payload, plain, withKey = plain] of [
      ['a/LWT', 'Online', 'online'],
      ['a/status', 'Offline', 'offline'],
      ['a/availability', '{"state":"offline"}', 'offline'],
      ['a/printer/state', 'offline', 'offline', 'values'],
      ['a/online', 'false', 'offline'],
      ['a/$online', '0', 'offline'],
      ['a/online', 'true', 'online'],
      ['a/online', '7', 'values'],
      ['a/cloud/online', 'false', 'values'],
      ['a/door', 'false', 'values'],
      ['a/door', '', 'cleared'],
    ]) {
      const types = ['+/#', '{node}/{key...}'].map((pattern) => read(pattern, topic, payload).type)
      t.same(types, [plain, withKey], `${topic} ${payload}`)
    }
    t.strictSame(read('+/#', 'a/is', '{"state":"online"}').values, [['is', 'online']])
  },
)

t.test('a number that would change stays text (devices.md 1.5)', async (t) => {
  for (const text of ['007', 'nan', '-inf', '12e345', '9007199254740993'])
    t.equal(dataOf(text), text)
  t.strictSame(
    dataOf('{"a":nan,"b":[-Infinity,007,0.5,0],"c":"nan \\" 01","d":9007199254740993}'),
    {
      a: 'nan',
      b: ['-Infinity', '007', 0.5, 0],
      c: 'nan " 01',
      d: '9007199254740993',
    },
  )
})

t.test('the source tells two topics of a device apart (devices.md 1.6, 1.7)', async (t) => {
  t.equal(read('+/sensor/+/state', 'attic/sensor/heat/state', '1').source, 'sensor/heat/state')
  t.equal(read('r/+/in/{node}/{key}', 'r/pi/in/a/heat', '1').source, 'r/in/heat')
  t.equal(read('r/+/{node}', 'r/heat/a', '1').source, 'r/heat')
})

t.test('a wrong pattern is refused with its cause (devices.md 2.1)', async (t) => {
  for (const [parse, text, cause] of [
    [parseValuesRule, 'tele/#', /names no device/],
    [parseValuesRule, 'tele/#/+', /has to be the last/],
    [parseValuesRule, "'tele/+/SENSOR'", /double quotes/],
    [parseValuesRule, 'a/+/{name}', /whole level can be/],
    [parseValuesRule, 'a/shelly-{node}', /whole level can be/],
    [parseValuesRule, '{node...}/#', /only one of/],
    [parseOfflineRule, '{node}/a=', /is empty/],
    [parseOfflineRule, 'homie/{node}/=lost', /single quotes/],
    [parseCommandRule, 'cmnd/{node}/+', /one topic/],
    [parseCommandRule, '{node}/{key}', /name for its method/],
    [parseCommandRule, '{node}/a.b', /without a dot/],
    [parseCommandRule, '{node}/toString', /name for its method/],
  ] as const) {
    t.throws(() => parse(text), cause, text)
  }
})

t.test('fields of the payload can name the device (devices.md 2.3)', async (t) => {
  const nameOf = (payload: string) =>
    read('r/+/events={model}/{channel}/{of.id}', 'r/pi/events', payload).node
  t.equal(nameOf('{"model":"Nexus","channel":0,"of":{"id":7}}'), 'Nexus/0/7')
  t.equal(nameOf('{"model":"Nexus","channel":"","of":1}'), 'Nexus')
  t.equal(nameOf(''), '')
  t.throws(() => nameOf('{"id":1}'), /no field that names it: model/)
})

t.test('the pattern with the most fixed levels applies (devices.md 2.4, 3.3)', async (t) => {
  const rules = [
    parseValuesRule('z/{node...}'),
    parseCommandRule('z/{node...}/set'),
    parseOfflineRule('z/{node...}/up'),
    parseIgnoreRule('z/bridge/#'),
    parseOfflineRule('z/bridge/state'),
    ...['p/+/#', 'p/+/a', 'p/b/+', 'z/{node}/up', '{node}/q'].map(parseValuesRule),
  ]
  const indexes = (found) => found.map((rule) => rules.indexOf(rule))
  const topics = ['z/a/b', 'z/a/set', 'z/a/up', 'z/bridge/up', 'z/bridge/state', 'p/b/a']
  t.same(
    topics.map((topic) => indexes(rulesFor(rules, topic))),
    [[0], [1], [2], [3], [4], [5, 7]],
  )
  t.same(indexes(rulesBehind(rules, rules[4])), [0, 2, 8])
  t.same(indexes(rulesBehind(rules, parseOfflineRule('p/b/LWT'))), [7])
  t.same(rulesBehind(rules, parseOfflineRule('other')), [])
})

t.test('users give the words that mean offline (devices.md 3.2)', async (t) => {
  const typesOf = (words: string, payloads: string[]) =>
    payloads.map((payload) => read(`+/is${words}`, 'a/is', payload, parseOfflineRule).type).join()
  t.equal(typesOf('', ['false', '0', 'Offline', '{"up":0}']), 'offline,offline,offline,online')
  t.equal(typesOf('=Lost, gone', ['lost', 'GONE\n', '0']), 'offline,offline,online')
  t.equal(typesOf('=s:dead', ['{"t":1,"S":"Dead"}', '{"t":"dead"}']), 'offline,online')
})

t.test('a command has a method, a topic and a payload (devices.md 4.1, 4.2, 4.3)', async (t) => {
  t.match(
    ['c/+/POWER', '{node}/c/{key}', '{node}/c=on'].map(parseCommandRule),
    wholeList([{ method: 'POWER' }, { method: 'c' }, { method: 'on' }]),
  )
  const topicOf = (pattern: string, node: string, ...keys: string[]) => {
    const levels = withNode(parseLevels(pattern), node)
    return levels && withKeys(levels, keys)
  }
  t.equal(topicOf('{node}/x/{node...}/{key}', 'a/b/c', '0'), 'a/x/b/c/0')
  t.equal(topicOf('{node}/{key...}', '{key}', 'a/b'), '{key}/a/b')
  for (const bad of ['', '+', '#', 'a+', 'a/b', 'a\0']) {
    t.equal(topicOf('c/{node}/{key}', bad, 'k') ?? topicOf('c/{node}/{key}', 'n', bad), undefined)
  }
  for (const bad of ['$SYS', 'lyre/house', 'a//b']) t.equal(topicOf('{node...}/c', bad), undefined)
  t.equal(topicOf('{node}/{key}', 'n'), undefined)
  const payloads = ['ON', undefined, 5, false, { state: 'ON' }, utf8('raw')].map(encodeCommand)
  t.same(
    payloads.map((payload) => fromUtf8(payload)),
    ['ON', '', '5', 'false', '{"state":"ON"}', 'raw'],
  )
})

t.test('an object in Latin-1 keeps its fields (devices.md 1.2)', async (t) => {
  const payload = Buffer.from('{"heat":21,"unit":"°C"}', 'latin1')
  t.same(Object.fromEntries(decodeReport(parseValuesRule('+'), 'a', payload).values), {
    heat: 21,
    unit: '\ufffdC',
  })
})

t.test('the id of a tag is no power of ten (devices.md 1.5)', async (t) => {
  t.strictSame(['1234E5', '1e+05', '1.5e3'].map(dataOf), ['1234E5', 100_000, 1_500])
})
