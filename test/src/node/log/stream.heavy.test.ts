import { once } from 'node:events'
import { hostname } from 'node:os'
import { PassThrough, Readable, Writable } from 'node:stream'
import { pipeline } from 'node:stream/promises'
import pino from 'pino'
import t, { type Test } from 'tap'
import { Simulation } from '../../../../sim/index.ts'
import { logStream } from '../../../../src/index.ts'
import { wholeList } from '../../../support/list-patterns.ts'

type Said = readonly [level: string, text: string, fields?: object]

/** Records the calls of log(). */
class Log {
  readonly said: Said[] = []

  log(...said: Said): void {
    this.said.push(said)
  }
}

t.test('records of pino keep their levels, bindings and errors', (t) => {
  const log = new Log()
  const logger = pino({ level: 'trace', base: { pid: 7 } }, logStream(log))
  logger.fatal('one')
  logger.error(new Error('two'))
  logger.warn({ celsius: 31, rooms: ['hall'] }, 'it is %s', 'hot')
  logger.info('four')
  logger.child({ module: 'door' }).debug({ open: true })
  logger.trace('six')
  t.match(
    log.said,
    wholeList([
      ['error', 'one', { pid: 7 }],
      ['error', 'two', { err: { type: 'Error', message: 'two', stack: /^Error: two/ } }],
      ['warning', 'it is hot', { pid: 7, celsius: 31, rooms: ['hall'] }],
      ['info', 'four', { pid: 7 }],
      ['debug', '', { pid: 7, module: 'door', open: true }],
      ['debug', 'six', { pid: 7 }],
    ]),
  )
  t.notOk(log.said.some(([, , fields]) => Object.hasOwn(fields ?? {}, 'time')))
  t.end()
})

t.test('pino accepts the stream as its only destination', async (t) => {
  const log = new Log()
  pino(logStream(log)).info({ celsius: 180 }, 'the oven is on')
  t.match(log.said, wholeList([['info', 'the oven is on', { celsius: 180 }]]))
})

t.test('the stream works with pino.multistream, text levels and other keys', (t) => {
  const log = new Log()
  const lines: string[] = []
  const both = pino.multistream([
    { stream: { write: (line: string) => void lines.push(line) } },
    { stream: logStream(log, { messageKey: 'message' }) },
  ])
  const formatters = { level: (label: string) => ({ level: label }) }
  const logger = pino({ level: 'info', messageKey: 'message', formatters }, both)
  logger.warn('one')
  logger.fatal('two')
  logger.debug('unheard')
  t.match(
    log.said,
    wholeList([
      ['warning', 'one', { hostname: hostname() }],
      ['error', 'two'],
    ]),
  )
  t.equal(lines.length, 2)
  t.end()
})

t.test('lines may be split, be bytes, or be no JSON', (t) => {
  const log = new Log()
  const stream = logStream(log)
  const octets = new TextEncoder().encode(
    '{"level":50,"msg":"grüß"}\nplain text\n\n[1]\n{"msg":7}\n{"le',
  )
  for (let index = 0; index < octets.length; index += 3) {
    t.ok(stream.write(octets.subarray(index, index + 3)))
  }
  stream.write('vel":"LOUD","msg":')
  stream.end()
  t.strictSame(log.said, [
    ['error', 'grüß', undefined],
    ['info', 'plain text', undefined],
    ['info', '[1]', undefined],
    ['info', '7', undefined],
    ['info', '{"level":"LOUD","msg":', undefined],
  ])

  for (let count = 0; count < 1_000; count++) stream.write('x'.repeat(1_000))
  stream.end()
  t.equal(log.said.at(-1)?.[1].length, 262_144, 'what never ends takes no more memory than that')
  stream.end()
  t.equal(log.said.length, 6)
  t.end()
})

t.test('long integers of pino keep their digits', async (t) => {
  const log = new Log()
  pino({ base: null }, logStream(log)).info({ id: 2n ** 64n - 1n }, 'one')
  t.strictSame(log.said, [['info', 'one', { id: '18446744073709551615' }]])
})

t.test('a line that is nested too deeply becomes a text', async (t) => {
  const log = new Log()
  const line = `{"msg":${'['.repeat(50_000)}${']'.repeat(50_000)}}`
  logStream(log).write(`${line}\n`)
  t.strictSame(log.said, [['info', line, undefined]])
})

/** What a node with this level is told for some lines. */
function saidOf(lines: readonly object[], logLevel = 'info'): Said[] {
  const log = Object.assign(new Log(), { logLevel })
  logStream(log).write(lines.map((line) => `${JSON.stringify(line)}\n`).join(''))
  return log.said
}

t.test('the levels of syslog, Python, Java and Go keep their severity', async (t) => {
  for (const [wanted, levels] of [
    ['error', ['emerg', 'alert', 'crit', 'CRITICAL', 'err', 'SEVERE', 'panic', '50', 0, 3]],
    ['warning', ['WARN', '40', 4]],
    ['info', ['notice', 'Information', '30', 6]],
    ['debug', ['FINE', 'silly', '20', 7]],
  ] as const) {
    for (const key of ['level', 'severity', 'levelname', 'log.level']) {
      const lines = levels.map((level) => ({ [key]: level, message: 'hot' }))
      t.strictSame(
        saidOf(lines),
        lines.map(() => [wanted, 'hot', undefined]),
      )
    }
  }
  t.match(
    saidOf([{ level: 20, levelname: 'INFO' }]),
    wholeList([['info']]),
    'the name wins over the number',
  )
})

t.test('a field called level does not replace the level of pino', async (t) => {
  const log = new Log()
  const logger = pino({ base: null }, logStream(log))
  logger.error({ level: 3.5, message: 'mine' }, 'the tank is low')
  logger.warn({ level: 'debug', severity: 'critical' }, 'two')
  t.strictSame(log.said, [
    ['error', 'the tank is low', { level: 3.5, message: 'mine' }],
    ['warning', 'two', { level: 'debug', severity: 'critical' }],
  ])
})

t.test('an unknown level stays a field, and the node records the line', async (t) => {
  for (const level of ['LOUD', -1, null, { of: 3 }]) {
    t.strictSame(saidOf([{ level, msg: 'one' }]), [['info', 'one', { level }]])
    t.strictSame(saidOf([{ level, msg: 'one' }], 'error'), [['error', 'one', { level }]])
  }
})

t.test('a line that is cut off keeps its level', async (t) => {
  const log = new Log()
  logStream(log).write('{"level":50,"msg":"the pu\n')
  t.match(log.said, wholeList([['error', /the pu$/]]))
})

t.test('the nested level of ECS counts, and its neighbours stay fields', async (t) => {
  const lines = [{ log: { level: 'error' } }, { log: { level: 'warn', logger: 'pump' } }]
  t.strictSame(saidOf(lines), [
    ['error', '', undefined],
    ['warning', '', { log: { logger: 'pump' } }],
  ])
})

t.test('a field called time stays, unless it is the timestamp of the logger', async (t) => {
  const log = new Log()
  const date = '2026-11-27T16:00:00.000Z'
  pino({ base: null }, logStream(log)).info({ time: date })
  pino({ base: null, timestamp: false }, logStream(log)).info({ time: 'noon' })
  const others = saidOf([{ time: 12 }, { time: date, timestamp: 1 }, { time: date }])
  t.strictSame(
    [...log.said, ...others].map(([, , fields]) => fields),
    [{ time: date }, { time: 'noon' }, { time: 12 }, { time: date, timestamp: 1 }, undefined],
  )
})

t.test('streams of Node.js can be piped into the stream', async (t) => {
  const log = new Log()
  const stream = logStream(log)
  await new Promise((resolve) => Readable.from(['one\ntwo']).pipe(stream).once('finish', resolve))
  await pipeline(Readable.from(['three']), logStream(log))
  t.equal(log.said.map(([, text]) => text).join(), 'one,two,three')
})

t.test('a pipeline with a generator in front of the stream settles', async (t) => {
  const log = new Log()
  const shout = async function* (source: AsyncIterable<string>) {
    for await (const chunk of source) yield chunk.toUpperCase()
  }
  await pipeline(Readable.from(['one\ntwo']), shout, logStream(log))
  t.equal(log.said.map(([, text]) => text).join(), 'ONE,TWO')
})

t.test('the stream is a Writable of Node.js, as winston demands', async (t) => {
  t.ok(logStream(new Log()) instanceof Writable)
})

t.test('each source has its own lines, and the stream finishes with the last one', async (t) => {
  const log = new Log()
  const stream = logStream(log)
  const sources = [new PassThrough(), new PassThrough(), new PassThrough()] as const
  const [out, err, broken] = sources
  for (const source of sources) source.pipe(stream)
  const say = (source: PassThrough, chunk: string | Uint8Array) =>
    Promise.all([once(source, 'data'), source.write(chunk)])
  await say(out, Buffer.from('grü').subarray(0, -1))
  await say(err, 'fail')
  await say(broken, 'cut')
  stream.write('own\n')
  await say(out, Buffer.from('üß').subarray(1))
  await once(out.end(), 'close')
  await once(broken.destroy(), 'close')
  await say(err, 'ed\n')
  await Promise.all([once(stream, 'finish'), err.end('last')])
  t.equal(log.said.map(([, text]) => text).join(), 'own,grüß,cut,failed,last')
})

t.test('a logger may write after the stream has finished', async (t) => {
  const log = new Log()
  const stream = logStream(log)
  await once(stream.end(), 'close')
  t.ok(stream.write('late\n'))
  t.match(log.said, wholeList([['info', 'late']]))
})

/** What a node with this level is told for a text that arrives in pieces, as from a pipe. */
function saidOfText(text: string, logLevel = 'info', options = {}): Said[] {
  const log = Object.assign(new Log(), { logLevel })
  const stream = logStream(log, options)
  for (let at = 0; at < text.length; at += 65_535) stream.write(text.slice(at, at + 65_535))
  stream.end()
  return log.said
}

t.test('NaN and Infinity, as Python writes them, become texts', async (t) => {
  const line = String.raw`{"levelname": "ERROR", "message": "\": NaN,", "v": NaN, "w": [-Infinity,Infinity]}`
  t.strictSame(saidOfText(line), [['error', '": NaN,', { v: 'NaN', w: ['-Infinity', 'Infinity'] }]])
})

t.test('a very long line keeps its level, its text and its small fields', async (t) => {
  const rows = Array.from({ length: 30_000 }, (_, id) => ({ id, v: 'a"},\\' }))
  const line = JSON.stringify({ body: 'ü"'.repeat(200_000), rows, level: 'error', msg: 'no', n: 1 })
  t.match(
    saidOfText(`${line}\n{"level":40}`),
    wholeList([
      ['error', /^no$/, { body: /^(ü")+ü?…$/, rows: /^\[\{"id":0,.*…$/, n: 1 }],
      ['warning'],
    ]),
  )
})

t.test('the fields of a very long line that find no room are counted', async (t) => {
  const fields = Object.fromEntries(Array.from({ length: 50_000 }, (_, n) => [`key${n}`, n]))
  const [[level, text, kept = {}] = []] = saidOfText(
    JSON.stringify({ ...fields, levelname: 'ERROR', message: 'no' }),
  )
  t.strictSame([level, text], ['error', 'no'])
  t.match(kept, { key0: 0, '…': `${50_001 - Object.keys(kept).length} more` })
})

t.test('a very long plain line is cut at one place, and marked', async (t) => {
  t.match(
    saidOfText(`${'a'.repeat(400_000)}b\nc`),
    wholeList([
      ['info', /^a+…$/],
      ['info', /^c$/],
    ]),
  )
})

t.test('a line that is broken JSON stays whole, at the level that it names', async (t) => {
  for (const line of [
    '{"levelname": "ERROR", "message": "the pu',
    '{"v": undefined, "level": "error"}',
    '{"msg":"one","level":"error"}{"msg":"two","level":"error"}',
  ]) {
    t.strictSame(saidOfText(line), [['error', line, undefined]])
  }
})

t.test('a field called severity does not replace the level', async (t) => {
  const lines = [
    { severity: 7, level: 'error' },
    { severity: 'info', level: 50 },
    { severity: 7, log: { level: 'error' } },
    { severity: 'critical', level: 'info' },
    { severity: 'ERROR', level: 12 },
  ]
  t.strictSame(saidOf(lines), [
    ['error', '', { severity: 7 }],
    ['error', '', { severity: 'info' }],
    ['error', '', { severity: 7 }],
    ['info', '', { severity: 'critical' }],
    ['error', '', { level: 12 }],
  ])
})

t.test('lines without a level are recorded, unless the option level says otherwise', async (t) => {
  const text = 'Traceback:\n{"msg":"one"}\n{"level":"LOUD"}\n{"level":"debug"}'
  const levelsOf = (options = {}) => saidOfText(text, 'warning', options).map(([level]) => level)
  t.strictSame(levelsOf(), ['warning', 'warning', 'warning', 'debug'])
  t.strictSame(levelsOf({ level: 'info' }), ['info', 'info', 'info', 'debug'])
  t.throws(() => levelsOf({ level: 'warn' }), { name: 'UsageError', message: /not warn/ })
})

const BURST_COUNT = 20_000
const BURST = 'x\n'.repeat(BURST_COUNT)

/** A node, and a collector of this level that counts the texts and the lost records. */
async function startPair(t: Test, level: 'info' | 'error', nodeLevel: 'info' | 'debug' = 'info') {
  const simulation = new Simulation({ seed: 1 })
  t.teardown(() => simulation.stop())
  const counts = { texts: 0, lost: 0 }
  const collector = simulation.createCollector({ level })
  collector.on('record', ({ record }) => {
    if (record.event === 'text') counts.texts++
  })
  collector.on('gap', ({ count }) => {
    counts.lost += count
  })
  const lyre = simulation.createLyre({ log: { level: nodeLevel } })
  await collector.start()
  await lyre.start()
  await simulation.run(3_000)
  const pipeBurst = async (stream = logStream(lyre), burst = BURST) => {
    const source = new PassThrough()
    source.pipe(stream)
    const written = once(source, 'data')
    source.end(burst)
    await written
  }
  return { simulation, collector, lyre, counts, pipeBurst }
}

t.test('pipes wait for the collector, which gets each line of their bursts', async (t) => {
  const { simulation, lyre, counts, pipeBurst } = await startPair(t, 'info')
  const streams = [logStream(lyre), logStream(lyre)]
  const finished = streams.map((stream) => once(stream, 'finish'))
  for (const stream of streams) await pipeBurst(stream)
  await simulation.run(10_000)
  await Promise.all(finished)
  t.strictSame(counts, { texts: 2 * BURST_COUNT, lost: 0 })
})

t.test('a collector that takes nothing holds up a pipe only briefly', async (t) => {
  const { simulation, collector, lyre, pipeBurst } = await startPair(t, 'info')
  simulation.crash(collector.lyre as typeof lyre)
  await pipeBurst()
  await simulation.run(2_500)
  t.ok(lyre.diagnostics().log.records > BURST_COUNT)
})

t.test('a collector that wants none of the lines does not hold up a pipe', async (t) => {
  const { simulation, lyre, pipeBurst } = await startPair(t, 'error')
  await pipeBurst()
  await simulation.run(500)
  t.ok(lyre.diagnostics().log.records > BURST_COUNT)
})

t.test('a collector that wants only some levels gets each of their lines', async (t) => {
  const { simulation, lyre, counts, pipeBurst } = await startPair(t, 'info', 'debug')
  await pipeBurst(
    logStream(lyre),
    `${`${'x'.repeat(200)}\n`.repeat(9)}{"level":20}\n`.repeat(4_000),
  )
  await simulation.run(4_000)
  t.strictSame(counts, { texts: 36_000, lost: 0 })
})

t.test('a generator waits for the collector as a pipe does', async (t) => {
  const { simulation, lyre, counts } = await startPair(t, 'info')
  const done = pipeline(async function* () {
    yield BURST
  }, logStream(lyre))
  await simulation.runUntil(done)
  await simulation.run(1_000)
  t.strictSame(counts, { texts: BURST_COUNT, lost: 0 })
})

t.test('lines that wait when the node stops arrive, or count as lost', async (t) => {
  const { simulation, lyre, counts, pipeBurst } = await startPair(t, 'info')
  await pipeBurst()
  await Promise.all([lyre.stop(), simulation.run(10_000)])
  t.ok(counts.texts + counts.lost >= BURST_COUNT)
})

t.test('a logger that calls write() never waits', async (t) => {
  const { lyre } = await startPair(t, 'info')
  t.ok(logStream(lyre).write(BURST))
  t.ok(lyre.diagnostics().log.records > BURST_COUNT)
})

t.test('a source may go on after a pause, as the output of a child does at its exit', async (t) => {
  const { simulation, lyre, counts, pipeBurst } = await startPair(t, 'info')
  const stream = logStream(lyre)
  await pipeBurst(stream)
  t.notOk(stream.write(BURST))
  await simulation.run(10_000)
  t.strictSame(counts, { texts: 2 * BURST_COUNT, lost: 0 })
  for (let count = 0; count < 10; count++) stream.write(BURST)
  t.ok(lyre.diagnostics().log.records > 3 * BURST_COUNT, 'only a limited number of lines wait')
})
