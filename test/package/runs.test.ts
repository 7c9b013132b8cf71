/**
 * The package runs without a warning in an empty CommonJS project and in an empty ESM project.
 * `LYRE_OTHER_NODEJS` names other versions and processors, one command a line, as for
 * test/sim/digest.slow.test.ts; `.ci/run` provides them if possible. `LYRE_OTHER_RUNTIMES` names
 * commands that run a program with a runtime other than Node.js.
 */

import { readFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import { buildSync } from 'esbuild'
import t, { type Test } from 'tap'
import { freePort } from '../support/nodes.ts'
import {
  createProject,
  type Ended,
  ROOT,
  runProgram,
  SPOKEN,
  TIMEOUT_MS,
  temporaryFolder,
} from './project.ts'

const ENTRIES = [
  'lyre',
  'lyre/protocol',
  'lyre/services',
  'lyre/files',
  'lyre/feeds',
  'lyre/maps',
  'lyre/leaders',
  'lyre/jobs',
  'lyre/devices',
  'lyre/mqtt',
  'lyre/web',
  'lyre/vite',
  'lyre/sim',
]

const { version } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8'))
const FILES = {
  'conversation.cjs': readFileSync(new URL('conversation.cjs', import.meta.url), 'utf8'),
  'known-answers.cjs': readFileSync(new URL('known-answers.cjs', import.meta.url), 'utf8'),
  // No entry exports it. It gets the ciphers of the packed package.
  'pairing-member.cjs': buildSync({
    entryPoints: [join(ROOT, 'protocol/security/pairing-member.ts')],
    bundle: true,
    format: 'cjs',
    write: false,
  }).outputFiles[0].text,
  'cpace.json': readFileSync(new URL('../fixtures/vectors/cpace.json', import.meta.url), 'utf8'),
  'import.mjs': `import * as lyre from 'lyre'
    import { tell } from './conversation.cjs'
    await tell(lyre)`,
  'require.cjs': `require('./conversation.cjs').tell(require('lyre'))`,
  'dynamic.cjs': `import('lyre').then(require('./conversation.cjs').tell)`,
  'both.mjs': `import { createRequire } from 'node:module'
    const require = createRequire(import.meta.url)
    for (const name of ${JSON.stringify(ENTRIES)}) {
      const imported = await import(name)
      const required = require(name)
      const names = Object.keys(imported)
      console.log(names.length > 0 && names.every((key) => imported[key] === required[key]))
    }`,
  'sockets.mjs': `import zmq, { Reply, Request } from 'lyre/zeromq'
    const server = zmq.curveKeyPair()
    const client = zmq.curveKeyPair()
    const reply = new Reply({ curveServer: true, curveSecretKey: server.secretKey })
    const request = new Request({ curveServerKey: server.publicKey, curveSecretKey: client.secretKey })
    await reply.bind('tcp://127.0.0.1:*')
    request.connect(reply.lastEndpoint)
    await request.send('hello')
    await reply.send(await reply.receive())
    console.log(String(await request.receive()), zmq.Reply === Reply)`,
  'sockets-5.mjs': `import zmq, { socket } from 'lyre/zeromq/v5-compat'
    const pull = zmq.socket('pull').bindSync('tcp://127.0.0.1:*')
    const push = socket('push').connect(pull.last_endpoint).send('hello')
    pull.on('message', (frame) => console.log(String(frame), pull.close().closed, push.close().closed))`,
  'signal.cjs': `const { onExit } = require(${JSON.stringify(join(ROOT, 'node_modules/signal-exit'))})
    const options = { interface: '127.0.0.1', beaconPort: Number(process.argv[2]), searchMs: 0 }
    require('lyre').startLyre(options).then(() => {
      onExit(() => void require('node:fs').writeSync(1, 'cleaned'))
      process.kill(process.pid, 'SIGTERM')
    })`,
  'sim.cjs': `const { Simulation } = require('lyre/sim')
    const { encodeBeacon } = require('lyre/protocol')
    console.log(typeof Simulation, typeof encodeBeacon)`,
}
const { LYRE_OTHER_NODEJS = '', LYRE_OTHER_RUNTIMES = '' } = process.env

t.setTimeout(TIMEOUT_MS)
// The demo mostly waits, so other tests run at the same time.
t.jobs = 2
const projects = {
  commonjs: await createProject(t, 'commonjs', { ...FILES, 'index.js': FILES['require.cjs'] }),
  module: await createProject(t, 'module', { ...FILES, 'index.js': FILES['import.mjs'] }),
}

/** The commands in a variable, one a line. */
function commandsIn(lines: string): string[][] {
  return lines
    .split('\n')
    .filter((line) => line.trim() !== '')
    .map((line) => line.trim().split(/\s+/))
}

async function run(folder: string, command: readonly string[], args: readonly string[]) {
  const [program = '', ...options] = command
  return runProgram(folder, program, [...options, ...args])
}

/** Lets two nodes talk in a program in that folder. */
async function talk(
  folder: string,
  command: readonly string[],
  file: string,
  ...words: readonly string[]
): Promise<Ended> {
  return run(folder, command, [file, String(await freePort()), ...words])
}

function quiet(t: Test, ended: Ended, stdout: string, name: string): void {
  t.same(ended, { code: 0, stdout, stderr: '' }, name)
}

// The last word of a command is the binary. Words before it emulate its processor.
for (const command of [[process.execPath], ...commandsIn(LYRE_OTHER_NODEJS)]) {
  const { stdout } = await run(ROOT, command, [
    '-p',
    'JSON.stringify([process.version, process.arch])',
  ])
  const [version_, processor] = JSON.parse(stdout) as [string, string]
  const name = `Node.js ${version_} on ${processor}`
  const emulated = command.length > 1

  t.test(`two nodes talk on ${name}, however Lyre is loaded`, { buffered: true }, async (t) => {
    const { commonjs, module } = projects
    quiet(t, await talk(module, command, 'index.js'), `${SPOKEN}\n`, 'import in an ESM project')
    quiet(
      t,
      await talk(commonjs, command, 'index.js', 'sealed'),
      `${SPOKEN}\n`,
      'require() in a CommonJS project, encrypted',
    )

    quiet(t, await run(commonjs, command, ['known-answers.cjs']), 'checked\n', 'cryptography')

    // With an emulated processor, each takes half a minute.
    if (emulated) return
    quiet(t, await talk(commonjs, command, 'dynamic.cjs'), `${SPOKEN}\n`, 'import() in CommonJS')
    quiet(
      t,
      await talk(commonjs, command, 'import.mjs'),
      `${SPOKEN}\n`,
      'import in a CommonJS project',
    )
    quiet(
      t,
      await talk(module, command, 'require.cjs'),
      `${SPOKEN}\n`,
      'require() in an ESM project',
    )

    quiet(t, await run(commonjs, command, ['sim.cjs']), 'function function\n', 'other entries')
    quiet(t, await run(module, command, ['sockets.mjs']), 'hello true\n', 'sockets')
    quiet(t, await run(module, command, ['sockets-5.mjs']), 'hello true true\n', 'version 5')
    const both = await run(module, command, ['both.mjs'])
    quiet(t, both, 'true\n'.repeat(ENTRIES.length), 'import and require() give the same module')
  })

  t.test(`the command works on ${name}`, { buffered: true }, async (t) => {
    const main = 'node_modules/lyre/dist/src/cli/main.js'
    quiet(
      t,
      await run(projects.commonjs, command, [main, '--version']),
      `${version}\n`,
      '--version',
    )
    // The demo starts its own binary again, which does not work with an emulator.
    if (emulated) return
    const demo = await run(projects.commonjs, command, [main, 'demo'])
    t.match(demo, { code: 0, stderr: '' }, 'the demonstration, without a terminal')
  })
}

for (const command of commandsIn(LYRE_OTHER_RUNTIMES)) {
  t.test(`two nodes talk on ${basename(command[0] ?? '')}`, async (t) => {
    for (const [folder, way] of [
      [projects.module, 'import'],
      [projects.commonjs, 'require()'],
    ] as const) {
      quiet(t, await talk(folder, command, 'index.js'), `${SPOKEN}\n`, way)
    }
  })

  t.test(
    `${basename(command[0] ?? '')} gives the known answers, and refuses weak points`,
    async (t) => {
      quiet(t, await run(projects.commonjs, command, ['known-answers.cjs']), 'checked\n', 'all')
    },
  )
  if (basename(command[0] ?? '') !== 'bun') continue

  t.test('on Bun, signal-exit cleans up before a signal ends the process', async (t) => {
    const ended = await talk(projects.commonjs, command, 'signal.cjs')
    t.same(ended, { code: null, stdout: 'cleaned', stderr: '' })
  })

  t.test('Bun makes a program one independent file', async (t) => {
    const folder = temporaryFolder(t)
    const args = ['build', 'index.js', '--target=node', `--outfile=${join(folder, 'one.mjs')}`]
    t.match(await run(projects.module, command, args), { code: 0 })
    quiet(t, await talk(folder, [process.execPath], 'one.mjs'), `${SPOKEN}\n`, 'Node.js runs it')
  })
}

t.test('npx finds the command', async (t) => {
  for (const folder of Object.values(projects)) {
    quiet(t, await runProgram(folder, 'npx', ['lyre', '--version']), `${version}\n`, 'npx lyre')
  }
})
