/** What a program file does that cannot be simulated. */

import { once } from 'node:events'
import { connect, createServer } from 'node:net'
import t from 'tap'
import { playFile, writeProject } from './without-node.ts'

const CASES = [
  ["net.connect(1, 'cloud.example')", 'connects to the outside host cloud.example:1', 'address:'],
  ["net.connect('/run/bus')", 'connects to the Unix socket /run/bus'],
  ["net.createServer().listen('/run/bus')", 'listens at the Unix socket /run/bus'],
  ["process.getBuiltinModule('tls').connect(1)", 'uses connect() of node:tls'],
  ["new (process.getBuiltinModule('http').WebSocket)('ws://127.0.0.1:1')", 'uses WebSocket'],
  ['net.Socket.call(new net.Socket())', 'extends Socket of node:net without the keyword class'],
  ["await fetch('http://127.0.0.1:1')", 'uses fetch()', 'option fetch:'],
  ["await globalThis.fetch('http://127.0.0.1:1')", 'uses fetch()', 'option fetch:'],
  [
    "process.getBuiltinModule('http').get('http://127.0.0.1:1')",
    'sends a request to http://127.0.0.1:1',
    'option fetch:',
  ],
  ["await promisify(execFile)('absent')", 'uses execFile() of node:child_process'],
  ["new Worker('./absent.js')", 'uses Worker() of node:worker_threads'],
  ["createRequire(import.meta.url)('./gpio.node')", 'loads the native addon gpio.node'],
  ["process.stdin.on('data', () => {})", 'reads standard input'],
  ['fs.readFileSync(0)', 'reads standard input'],
  ["fs.existsSync('/sys/class/gpio')", 'uses /sys/class/gpio'],
  ["fs.watch('.')", 'uses watch() of node:fs'],
  ["await fs.promises.statfs('.')", 'uses statfs() of node:fs/promises'],
  ["process.getBuiltinModule('v8').getHeapStatistics()", 'uses getHeapStatistics() of node:v8'],
  ["import.meta.resolve('onoff')", 'uses import.meta.resolve() for the package onoff'],
  [
    'Atomics.waitAsync(new Int32Array(new SharedArrayBuffer(4)), 0, 1, 5)',
    'uses real time in Atomics.waitAsync()',
  ],
  [
    'Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 5)',
    'uses real time in Atomics.wait()',
  ],
  ["await new Function('m', 'return import(m)')('fs')", 'uses import() in code that it compiles'],
  ['process.report.writeReport()', 'uses process.report.writeReport()'],
  ['process.openStdin()', 'uses openStdin() of process'],
  ['createGzip()', 'uses real zlib streams'],
  ['serveWeb()', 'uses serveWeb() of lyre/web'],
  ["await pairWith('123456')", 'uses pairWith() of lyre'],
  ["await installVersion('absent')", 'uses installVersion() of lyre/files'],
  ['await import(process.title)', 'loads node by a computed name'],
  [
    "await startLyre({ interface: '127.0.0.1' })",
    'has a node on the interface 127.0.0.1',
    'LYRE_INTERFACE',
  ],
  ["fs.existsSync('config.json')", 'uses config.json of the project', "files: { 'config.json':"],
  ["await disk.readFile('config.json')", 'uses config.json of the project', 'files:'],
  ["await fs.promises.writeFile('data/new', '')", 'uses data/ of the project', "files: { 'data/':"],
]
const HEAD = `import { createRequire } from 'module'; import fs from 'node:fs'; import net from 'net'; import { execFile } from 'node:child_process'
  import { Worker } from 'node:worker_threads'; import { promisify } from 'node:util'; import { createGzip } from 'node:zlib'
  import { disk, pairWith, startLyre } from 'lyre'; import { serveWeb } from 'lyre/web'; import { installVersion } from 'lyre/files'; setInterval(() => {}, 1_000)`

t.test(
  'it fails the run although the program catches it, and names the line and the way out',
  async (t) => {
    const lines = CASES.map(
      ([code], index) => `if (process.argv[2] === '${index}') try { ${code} } catch {}`,
    )
    const main = [HEAD, ...lines].join('\n')
    const file = writeProject(t, {
      'main.mjs': main,
      'config.json': '',
      'data/old': '',
      'gpio.node': '',
      'node_modules/node/index.js': '',
    })
    for (const [index, [code, what, advice = '`modules`']] of CASES.entries()) {
      const { name, message } = await playFile(file, { args: [`${index}`] }).catch((error) => error)
      const parts = [`ada cannot be simulated: it ${what}`, ` at ${file}:${index + 4}:`, advice]
      t.ok(
        name === 'UsageError' && parts.every((part) => message.includes(part)),
        `${code}: ${message}`,
      )
    }
    t.equal((await playFile(file)).verdict, 'passed', 'importing is allowed')
  },
)

t.test('the run passes if the advice of a refusal is followed', async (t) => {
  const lines = CASES.map(([code], index) => `if (process.argv[2] === '${index}') ${code}`)
  const file = writeProject(t, {
    'main.mjs': "import './part.mjs'; setInterval(() => {}, 1_000)",
    'part.mjs': [HEAD, ...lines].join('\n'),
    'config.json': '',
    'data/old': '',
    'gpio.node': '',
  })
  for (const [index, [code]] of CASES.entries()) {
    const args = [`${index}`]
    const { message } = await playFile(file, { args }).catch((error) => error)
    const [, option = "modules: { './part.mjs': {} }"] =
      /(?:the option (?=f)|createLyre\(\), )(\w+: \{.*?\})/.exec(message) ?? []
    const { verdict } = await playFile(file, { args, ...new Function(`return { ${option} }`)() })
    t.equal(verdict, 'passed', `${code}: ${option}`)
  }
})

t.test('a package that finds its addon in its own folder is named for replacing', async (t) => {
  const file = writeProject(t, {
    'main.mjs': "import 'uart'; setInterval(() => {}, 1_000)",
    'node_modules/uart/index.js': "module.exports = require('finder')(__dirname + '/builds')",
    'node_modules/uart/builds/arm64/uart.node': '',
    'node_modules/finder/index.js': `const { existsSync, readdirSync } = require('fs')
      const first = (folder) => folder + '/' + readdirSync(folder)[0]
      module.exports = (folder) => existsSync(folder) && module.require(first(first(folder)))`,
  })
  await t.rejects(playFile(file), /addon uart.node .* Replace the package uart with/)
  t.equal((await playFile(file, { modules: { uart: {} } })).verdict, 'passed')
})

t.test('a file that does nothing fails the run', async (t) => {
  const file = writeProject(t, 'export function main() {}')
  await t.rejects(playFile(file), /it starts no node and no timer within a second\. Give/)
})

t.test('a real connection is refused before it is made', async (t) => {
  const server = createServer((socket) => socket.destroy()).listen(0, '127.0.0.1')
  t.teardown(() => server.close())
  await once(server, 'listening')
  const { port } = server.address()
  const ports = []
  server.prependListener('connection', ({ remotePort }) => ports.push(remotePort))
  const main = `import { Agent } from 'http'; new Agent().createConnection({ host: '127.0.0.1', port: ${port} }).unref()`
  await t.rejects(playFile(writeProject(t, main)), /it uses real sockets at .*main\.mjs:1/)
  const own = connect(port, '127.0.0.1').resume()
  await once(own, 'connect')
  const { localPort } = own
  await once(own, 'close')
  t.same(ports, [localPort])
})

t.test('an import() in eval() is refused', async (t) => {
  const file = writeProject(t, `await eval("import('fs')")`)
  await t.rejects(playFile(file), /it uses import\(\) in code that it compiles/)
})
