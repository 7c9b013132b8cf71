import { execFileSync, spawnSync } from 'node:child_process'
import { mkdirSync } from 'node:fs'
import t from 'tap'
import { devFolderOf, devNetworkOf } from '../../../../cli/shared/dev-folder.ts'
import { prepareLaunches } from '../../../../cli/subcommands/dev/launches.ts'
import { withDevNetwork } from '../../../../src/node/options/dev-network.ts'
import { lyre } from '../../../support/command.ts'
import { createProject } from './project-folder.ts'

const SHELL = { PATH: '/bin', TOKEN: 'real', AWS_KEY: 'real', LYRE_CONNECT: 'real:1' }
const NEEDS_PYTHON = { skip: spawnSync('python3', ['-V']).status !== 0 && 'needs python3' }
const SITE = {
  mocks: { './camera.py': 'fake.py' },
  programs: {
    sensor: { run: 'sensor.js', secrets: ['TOKEN', 'PIN'] },
    camera: { lyre: 'pipe -- python3 camera.py' },
    bridge: { lyre: 'mqtt mqtt://127.0.0.1' },
  },
  machines: { pi: { programs: ['sensor', 'camera', 'bridge'] } },
}

function prepare(t: object, settings: object, files = {}, added: string[] = []) {
  const { project } = createProject(t, settings, files)
  mkdirSync(devFolderOf(project), { recursive: true })
  return { project, ...prepareLaunches(project, added, { variables: SHELL, file: 'lyre' }) }
}

t.test('a program gets only its own secrets, and only their values for development', async (t) => {
  const { launches, notes } = prepare(t, SITE, {
    '.env': 'TOKEN=real',
    '.env.development': 'PIN=1',
  })
  t.notOk(launches.some(({ env }) => Object.values(env).some((value) => value?.startsWith('real'))))
  t.same(
    launches.map(({ env: { PIN, TOKEN } }) => [PIN, TOKEN]),
    [
      ['1', undefined],
      [undefined, ''],
    ],
  )
  t.match(notes[0], 'sensor runs without TOKEN')
})

t.test('Python finds the names of .env unset, and the file empty', NEEDS_PYTHON, async (t) => {
  const files = { '.env': 'TOKEN=real\nRATE=5\nBED=real', '.env.development': 'BED=' }
  const { cwd, env } = prepare(t, SITE, files).launches[1]
  const script = `import json, os, pathlib
texts = [open('.env').read(), pathlib.Path('.env').read_text()]
print(json.dumps([os.getenv('TOKEN'), os.getenv('RATE', '1'), os.getenv('BED'), *texts]))`
  const options = { cwd, env: { ...env, PATH: process.env.PATH } }
  t.strictSame(JSON.parse(`${execFileSync('python3', ['-c', script], options)}`), [
    null,
    '1',
    '',
    '',
    '',
  ])
})

t.test('of the commands only pipe runs unasked, with its mocks', async (t) => {
  const { launches, notes } = prepare(t, SITE)
  t.match(launches.at(-1)?.args.at(-1), /fake\.py$/)
  t.match(notes.at(-1), '--with bridge runs it')
  t.equal(prepare(t, SITE, {}, ['bridge']).launches.at(-1)?.name, 'pi/bridge')
})

t.test('the options of a program cannot lead it to the real network', async (t) => {
  const { project, launches } = prepare(t, {})
  const real = { interface: 'wlan0', networkKey: '/real', seeds: 'tcp://pi:1', mdns: true }
  const options = withDevNetwork(real, launches[0]?.env ?? {})
  t.has(options, { ...devNetworkOf(project, 'pi'), mdns: false })
  t.equal(options.seeds, undefined)
})

t.test('import and require get mocks, a mock gets its original, and .env is empty', async (t) => {
  const mocks = { onoff: 'onoff.cjs', './a.mjs': 'a.mock.mjs', './b.cjs': 'b.mock.cjs' }
  const { launches } = prepare(
    t,
    { mocks },
    {
      '.env': 'TOKEN=real',
      'package.json': '{"type":"module"}',
      'onoff.cjs': 'exports.pin = 7',
      'a.mjs': "export default 'a'",
      'a.mock.mjs': "import a from './a.mjs'; export default a + '-mock'",
      'b.cjs': "module.exports = 'b'",
      'b.mock.cjs': "module.exports = require('./b.cjs') + '-mock'",
      'old.cjs': "module.exports = [require('onoff').pin, require('./b.cjs')]",
      'sensor.js': `import { readFileSync } from 'node:fs'
      import { pin } from 'onoff'; import a from './a.mjs'; import old from './old.cjs'
      process.loadEnvFile()
      console.log(pin, a, ...old, process.env.TOKEN, readFileSync('.env').length)`,
    },
  )

  const output = launches.map(
    ({ args, cwd, env }) => `${execFileSync(process.execPath, args, { cwd, env })}`,
  )
  t.same(output, ['7 a-mock 7 b-mock undefined 0\n'])
})

t.test('--dev is refused beside another network, and before the first lyre dev', async (t) => {
  const peers = ['peers', '--dev', '--project', createProject(t, {}).project.file]
  t.match(await lyre(peers), { code: 2, errors: /first start lyre dev/ })
  t.match(await lyre([...peers, '--open']), { code: 2, errors: /--dev and --open exclude/ })
})
