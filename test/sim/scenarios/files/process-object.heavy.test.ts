/** The process of a program file: its surroundings, its nodes, and its end. */

import t from 'tap'
import { wholeList } from '../../../support/list-patterns.ts'
import { fault, play } from '../../../support/scenarios.ts'
import { playFile, printedBy, writeProject } from './without-node.ts'

const IDLE = 'setInterval(() => {}, 1_000)'
const NO_NODE = /ada never started a node .* `node: false`/
const START = "import { createLyre, savedNetworkKey, startLyre } from 'lyre'"

t.test(
  'a process has its own arguments and variables, and only standard output is kept',
  async (t) => {
    const main = `import { parseArgs } from 'node:util'; import { homedir } from 'node:os'
    const { values } = parseArgs({ options: { bed: { type: 'string' } } })
    console.log(values.bed, JSON.stringify(process.env), homedir())
    console.error('a warning'); process.env.CHANGED = '1'; process.stdout.write('half'); ${IDLE}`
    const printed = await printedBy(t, main, {
      args: ({ restarts }) => ['--bed', `${restarts}`],
      env: { A: 'b', C: undefined },
      schedule: [fault('kill', 2_000, 500)],
    })
    const rest = '{"HOME":"/home","A":"b"} /home'
    t.same(printed, [`0 ${rest}`, 'half', `1 ${rest}`, 'half'])
  },
)

t.test('all nodes of a program crash together', async (t) => {
  const main = `${START}; await startLyre({ searchMs: 0, name: 'one' }); await createLyre({ searchMs: 0, name: 'two' }).start()`
  const seen = []
  const more = ({ program }, ada) => {
    setTimeout(() => seen.push(ada.running[0].lyre.name, ada.running[0].nodes.length), 1_500)
    program('bob', ({ lyre }) => void lyre.on('exit', ({ peer }) => seen.push(peer.name)))
  }
  await playFile(writeProject(t, main), { more, schedule: [fault('kill', 2_000, 60_000)] })
  t.same(
    [seen.slice(0, 2), seen.slice(2).sort()],
    [
      ['one', 2],
      ['one', 'two'],
    ],
  )
})

t.test(
  'node replaces the options of the program, variables replace both, and a saved key exists',
  async (t) => {
    const main = `${START}; const networkKey = savedNetworkKey()
    const lyre = await startLyre({ name: 'own', interface: '127.0.0.1', headers: { A: 'own' }, networkKey })
    lyre.on('enter', ({ peer }) => console.log(lyre.name, lyre.headers.A, peer.name))`
    const printed = await printedBy(t, main, {
      node: { name: 'node', headers: { A: 'node' } },
      env: { LYRE_NAME: 'variable', LYRE_INTERFACE: 'eth0' },
      more: ({ program, networkKey }) => program('bob', () => {}, { node: { networkKey } }),
    })
    t.same(printed, ['variable node bob'])
  },
)

t.test(
  'a program starts again a second after exit code 0, and another code fails the run',
  async (t) => {
    const main = `process.on('exit', (code) => console.log(code, Math.round(performance.now() / 100)))
    setTimeout(() => { try { eval(process.argv[2]) } finally { console.log('goes on') } }, 2_000)`
    const file = writeProject(t, main)
    const passed = await playFile(file, { args: ['process.exit()'] })
    t.same([passed.failure, passed.output], [undefined, ['0 20', '0 50']])
    for (const code of [
      'process.exit(3)',
      'process.exitCode = 3',
      "process.on('exit', () => { process.exitCode = 3 }); process.exit(0)",
      'process.exitCode = 3; process.exit()',
    ]) {
      const { failure } = await playFile(file, { args: [code] })
      t.match(failure, { text: /the process ended with exit code 3/, stack: /main\.mjs:2/ })
    }
  },
)

t.test('with handleSignals: false, the node runs until the program stops it', async (t) => {
  const main = `${START}; const lyre = await startLyre({ searchMs: 0, handleSignals: false })
    lyre.on('stop', () => console.log('stops'))
    process.on('SIGTERM', () => setTimeout(() => { console.log('saved'); lyre.stop() }, 3_000))`
  const more = (_, { copies }) => setTimeout(() => copies[0].kill(), 1_000)
  t.same((await playFile(writeProject(t, main), { more })).output, ['saved', 'stops'])
})

t.test('a program that has handled a signal ends once it has nothing left', async (t) => {
  const more = (_, { copies }) => setTimeout(() => copies[0].kill(), 1_000)
  const outputOf = async (cleanup) => {
    const main = `${START}; const lyre = await startLyre({ searchMs: 0, handleSignals: false })
      const timer = ${IDLE}; console.log('starts')
      process.once('SIGTERM', async () => { await lyre.stop(); ${cleanup} })`
    return (await playFile(writeProject(t, main), { more })).output
  }
  t.same(await outputOf('clearInterval(timer)'), ['starts', 'starts'])
  t.same(await outputOf(''), ['starts'])
})

for (const [what, exitMs, signals, expected] of [
  ['soon after a handled SIGHUP has', 9_000, ['SIGHUP'], ['hook', 'stop']],
  ['after two signals has, only once,', 3_000, ['SIGHUP', 'SIGHUP'], ['hook', 'stop']],
  ['long after a reload does not have', 11_000, ['SIGHUP'], []],
]) {
  t.test(`an exit ${what} the hooks and the event stop`, async (t) => {
    const main = `${START}; const lyre = await startLyre({ searchMs: 0 })
      lyre.beforeStop(() => console.log('hook'))
      lyre.on('stop', () => console.log('stop'))
      process.on('SIGHUP', () => setTimeout(() => process.exit(0), ${exitMs}))`
    const file = writeProject(t, main)
    const lines = []
    await play(
      ({ program, always }) => {
        const { copies } = program('ada', file)
        always('nothing', () => true)
        for (const [index, signal] of signals.entries())
          setTimeout(() => copies[0].kill(signal), 1_000 * (index + 1))
      },
      [],
      { watch: { output: ({ text }) => lines.push(text) }, calmMs: 19_000 },
    )
    const printed = lines.filter((line) => !line.includes('no peers'))
    t.same(printed, expected)
  })
}

t.test('Lyre says when it ends a process that has its own handler of the signal', async (t) => {
  const printedAfter = async (
    signal,
    rest = "process.on('SIGTERM', () => {}); setInterval(() => {}, 500)",
  ) => {
    const main = `${START}; const lyre = await startLyre({ searchMs: 0 }); ${rest}`
    const file = writeProject(t, main)
    const lines = []
    await play(
      ({ program, always }) => {
        const { copies } = program('ada', file)
        always('nothing', () => true)
        setTimeout(() => copies[0].kill(signal), 1_000)
      },
      [],
      { watch: { output: ({ text }) => lines.push(text) }, calmMs: 19_000 },
    )
    return lines.filter((line) => !line.includes('no peers'))
  }
  t.match(await printedAfter('SIGTERM'), wholeList([/after SIGTERM.*handleSignals: false/]))
  t.same(await printedAfter('SIGINT'), [])
  t.same(await printedAfter('SIGHUP', "process.on('SIGHUP', () => {})"), [])

  const handling = (ms) =>
    `process.on('SIGTERM', () => setTimeout(() => { lyre.set('pump', 'off'); process.exit() }, ${ms}))`
  t.match(await printedAfter('SIGTERM', handling(8_000)), wholeList([/after SIGTERM/]))
  t.same(await printedAfter('SIGTERM', handling(4_000)), [], 'its handler has finished in time')
  t.same(
    await printedAfter('SIGTERM', 'await startLyre({ searchMs: 0 }); setInterval(() => {}, 500)'),
    [],
  )
})

t.test(
  'the time in which a handler has used the node counts towards its ten seconds',
  async (t) => {
    const secondsAfter = async (handler) => {
      const main = `${START}; const lyre = await startLyre({ searchMs: 0 }); ${IDLE}
    let at; process.on('SIGTERM', () => { at = Date.now(); ${handler} })
    process.on('exit', () => console.log(Math.round((Date.now() - at) / 1_000)))`
      const lines = []
      await play(
        ({ program, always }) => {
          const { copies } = program('ada', writeProject(t, main))
          always('nothing', () => true)
          setTimeout(() => copies[0].kill('SIGTERM'), 1_000)
        },
        [],
        { watch: { output: ({ text }) => lines.push(text) }, calmMs: 25_000 },
      )
      return lines.find((line) => /^\d+$/.test(line))
    }
    t.equal(await secondsAfter(''), '10')
    const round = 'lyre.every(1, () => new Promise((resolve) => setTimeout(resolve, 7_000)))'
    t.equal(await secondsAfter(`${round}; setTimeout(() => lyre.stop())`), '17', 'a long stop')
  },
)

t.test(
  'a signal reaches its listeners, stops the node of startLyre(), or ends the process',
  async (t) => {
    const file = writeProject(
      t,
      `${START}; console.log('starts'); process.on('SIGUSR2', console.log)
    const lyre = await startLyre({ searchMs: 0 }); lyre.on('stop', () => console.log('stops'))`,
    )
    for (const [signal, ...lines] of [
      ['SIGUSR2', 'SIGUSR2'],
      [undefined, 'stops', 'starts'],
      ['SIGQUIT', 'starts'],
      ['SIGKILL', 'starts'],
    ]) {
      const more = (_, { copies }) => setTimeout(() => copies[0].kill(signal), 1_000)
      t.same((await playFile(file, { more })).output, ['starts', ...lines], signal)
    }
    const more = (_, { copies }) => setTimeout(() => copies[0].kill('TERM'), 1_000)
    t.match((await playFile(file, { more })).failure.text, /kill\(\) needs a signal/)
  },
)

t.test('a node that does not start is tried again, except before any fault', async (t) => {
  const file = writeProject(t, `${START}; await startLyre({ searchMs: 0 }); console.log('runs')`)
  const schedule = [fault('kill', 1_000, 500)]
  const env = ({ restarts }) => ({ LYRE_INTERFACE: restarts % 3 === 0 ? 'eth0' : 'eth9' })
  const { failure, output, copy } = await playFile(file, { schedule, env })
  t.same([failure, output, copy.restarts], [undefined, ['runs', 'runs'], 3])
  await t.rejects(playFile(file, { env: { LYRE_PORT: 'x' } }), /ada cannot start: .*LYRE_PORT/)
})

t.test('the sockets of ZeroMQ are simulated without a node', async (t) => {
  const main = `import { Pull, Push } from 'lyre/zeromq'
    const pull = new Pull()
    const push = new Push()
    await pull.bind('tcp://127.0.0.1:5555'); push.connect('tcp://127.0.0.1:5555')
    await push.send('hello'); console.log(String(await pull.receive()))`
  const schedule = [fault('kill', 2_000, 500)]
  t.same(await printedBy(t, main, { schedule, node: {} }), ['hello', 'hello'])
})

t.test('exitCode can be taken back, and variables are strings', async (t) => {
  const main = `process.exitCode = 1; await new Promise((done) => setTimeout(done, 3_000))
    process.env.A = 1; console.log(process.exitCode, typeof process.env.A); process.exitCode = 0`
  t.same(await printedBy(t, main), ['1 string'])
})

t.test('a program that never gets going fails the run', async (t) => {
  const start = "startLyre({ interface: 'wlan0' })"
  const wait = "await disk.mkdir('data', { recursive: true })"
  for (const [main, text] of [
    [`${wait}; await ${start}`, /could not start: .*wlan0/],
    [`${wait}; await startLyre(); await ${start}`, /could not start: .*wlan0/],
    [`${start}.catch(console.error)`, /could not start: .*wlan0/],
    ["console.log('usage: pump PIN'); process.exit()", NO_NODE],
    [`${wait}; process.exit(); await startLyre()`, NO_NODE],
    [`${IDLE}; await new Promise(() => {}); await startLyre()`, NO_NODE],
    [
      `import 'lyre/zeromq'; ${IDLE}; disk.readFile('absent').then(startLyre, console.error)`,
      NO_NODE,
    ],
  ]) {
    const file = writeProject(t, `import { disk, startLyre } from 'lyre'; ${main}`)
    t.match((await playFile(file, { node: {} })).failure, { check: 'ada starts', text }, main)
  }
})

t.test('short jobs, second tries and starts during a fault count as going', async (t) => {
  const start = "startLyre({ searchMs: 0, interface: 'wlan0' })"
  const schedule = [fault('kill', 1_000, 500), fault('pause', 3_000, 1)]
  for (const main of [
    'await startLyre({ searchMs: 0 }); process.exit()',
    'process.exitCode = 1; await startLyre({ searchMs: 0 })',
    `await ${start}.catch(() => startLyre({ searchMs: 0 }))`,
    `await startLyre({ searchMs: 0 }); await ${start}.catch(() => {})`,
    `await (process.argv[2] === '1' ? ${start} : startLyre({ searchMs: 0 })).catch(() => {})`,
  ]) {
    const file = writeProject(t, `${START}; ${main}`)
    const args = ({ restarts }) => [`${restarts}`]
    t.equal((await playFile(file, { node: {}, schedule, args })).failure, undefined, main)
  }
})

t.test('callbacks and replacements inside objects and arrays end with the process', async (t) => {
  const main = `import { open, board } from 'hardware'; ${IDLE}
    const [pin] = board.pins; const id = process.argv[2]
    class Listener { #id = id; onData(note) { note('class ' + this.#id) } }
    open({ on: [{ onData: (note) => note('plain ' + id) }, new Listener()] })
    if (id === '0') setTimeout(() => { try { process.exit() } finally { pin.write() } }, 1_000)`
  const listeners = []
  const seen = []
  const pins = Object.freeze([{ write: () => seen.push('written') }])
  const hardware = { open: ({ on }) => listeners.push(...on), board: { pins } }
  const tell = () => listeners.map((one) => one.onData((text) => seen.push(text)))
  await printedBy(t, main, {
    args: ({ restarts }) => [`${restarts}`],
    modules: { hardware },
    more: () => setTimeout(tell, 4_000),
  })
  t.same(seen, ['plain 1', 'class 1'])
})

t.test('a process describes an idle machine, and its variables can be cloned', async (t) => {
  const main = `process.env.HOME = 1; process.env.A = 2; ${IDLE}
    console.log(structuredClone({ env: process.env }).env, process.env)
    console.log(process.resourceUsage().userCPUTime, process.getgroups(), process.report.getReport().sharedObjects)`
  t.same(await printedBy(t, main), ["{ HOME: '1', A: '2' } { HOME: '1', A: '2' }", '0 [ 1000 ] []'])
})
