/**
 * Installations leave the units, settings and lines that a3073eac has left. Only PYTHONUNBUFFERED,
 * MALLOC_ARENA_MAX, LYRE_SECRETS and the ids of secrets are added. A recording that is missing is
 * written, and its test fails.
 */

import * as fs from 'node:fs'
import t, { type Test } from 'tap'
import { begin, NEEDS_MOUNTS, write } from '../../../support/stand-ins.ts'

const IDLE = 'setInterval(() => {}, 1e6)\n'
const FLAGS = '--app app --env LYRE_INTERFACE=127.0.0.1'
const door = { run: 'door.mjs' }
const bell = {
  run: 'bell.mjs "two words" 100%',
  env: { TUNE: 'a "b" $c', EMPTY: '' },
  secrets: ['PIN'],
}

/** The files of a machine that an installation writes. */
function filesOf(root: string): Record<string, unknown> {
  const current = 'opt/lyre/.install/app/current'
  const inside = (folder) =>
    fs.existsSync(`${root}/${folder}`)
      ? fs.readdirSync(`${root}/${folder}`).map((name) => `${folder}/${name}`)
      : []
  const paths = ['etc/systemd/system', current, `${current}/units`]
    .flatMap(inside)
    .filter((path) => /(\.service|settings\.json|variables)$/.test(path))

  return Object.fromEntries(
    paths.map((path) => {
      const text = fs.readFileSync(`${root}/${path}`, 'utf8')
      return [path, path.endsWith('.json') ? { ...JSON.parse(text), secretIds: undefined } : text]
    }),
  )
}

async function createSite(t: Test) {
  const { top, project, env, addMachine, lyre } = await begin(t)
  delete env.LYRE_INSTALL_ENV
  write(`${project}/package.json`, '{ "name": "house" }')
  write(`${project}/.env`, 'PIN=4711\n')
  for (const name of ['main', 'door', 'bell']) write(`${project}/app/${name}.mjs`, IDLE)
  const roots = [addMachine('a.local', 'a'), addMachine('b.local', 'b')]

  const compare = async (name: string, line: string, settings?: object) => {
    const defaults = { name: 'app', app: 'app', env: { LYRE_INTERFACE: '127.0.0.1' } }
    if (settings) write(`${project}/lyre.jsonc`, JSON.stringify({ ...defaults, ...settings }))
    const { code, text, errors } = await lyre(`install ${line} --json`)
    const lines = text
      .split('\n')
      .filter(Boolean)
      .map((one) => ({ ...JSON.parse(one), time: 0 }))
    const seen = JSON.stringify({ code, lines, machines: roots.map(filesOf) }, undefined, 2)
      .replaceAll(top, 'TOP')
      .replaceAll(' PYTHONUNBUFFERED=1', '')
      .replaceAll('LYRE_SECRETS=\\"PIN\\"\\n', '')
      .replaceAll(/# With one pool of memory.*?MALLOC_ARENA_MAX=1\\n/g, '')
      .replaceAll(RegExp(`\\b${env.LYRE_PORT}\\b`, 'g'), 'PORT')
      .replaceAll(/node \S+cli\/main\.js/g, 'lyre')

    const file = new URL(`../../../fixtures/install/recorded/${name}.txt`, import.meta.url)
    if (!t.ok(fs.existsSync(file), `${name} is recorded`)) fs.writeFileSync(file, `${seen}\n`)
    t.strictSame(JSON.parse(seen), JSON.parse(fs.readFileSync(file, 'utf8')), name, { errors })
  }
  return { lyre, compare }
}

t.test('installations by flags stay as they are', NEEDS_MOUNTS, async (t) => {
  const { lyre, compare } = await createSite(t)
  await lyre('secure')
  await compare('flags-dry-run', `a.local b.local ${FLAGS} --dry-run`)
  await compare('flags-first', `a.local absent b.local ${FLAGS}`)
  await compare(
    'flags-programs',
    `a.local ${FLAGS} --program x,y --program door=door.mjs --env A=$b"%i --data data/`,
  )
  await compare(
    'flags-limits',
    `a.local ${FLAGS} --settings-only --root --capability net_raw --memory-max 200M --restart-blocked 9s`,
  )
  await compare(
    'flags-renamed',
    `a.local ${FLAGS} --as gate --group SHOP --env A= --without-root --exclude bell.mjs`,
  )
  await compare('flags-refused', `a.local b.local ${FLAGS} --main gone.mjs`)
  await compare('flags-removed', 'a.local --app app --remove')
  await compare('file-takes-over', 'b', {
    programs: { door },
    machines: { b: { programs: ['door'] } },
  })
})

t.test('installations by a project file stay as they are', NEEDS_MOUNTS, async (t) => {
  const { lyre, compare } = await createSite(t)
  const programs = {
    door: { ...door, may: { serve: ['door'] } },
    bell,
    note: { lyre: 'set note 1' },
  }
  const site = (a, b, more = {}) => ({
    programs,
    machines: { a: { programs: a, ...more }, b: { programs: b } },
  })
  const limits = {
    root: true,
    capabilities: ['NET_RAW'],
    memoryMax: '1G',
    restartBlocked: 'off',
    env: { GONE: '' },
  }

  await compare('file-dry-run', '--dry-run', site(['door'], ['bell', 'note']))
  t.match(await lyre('devices init --name laptop'), { code: 0 }, 'the dry run has created no list')
  t.match(await lyre('install --dry-run'), {
    code: 0,
    text: /\+ app@door may serve door.*would admit/s,
  })
  await compare('file-without-consent', 'a b')
  await compare('file-first', '--yes')
  await compare('file-limits', 'a --settings-only', site(['door'], ['bell', 'note'], limits))
  await compare('file-changed', '--yes', site(['door', 'bell'], ['bell']))
  await compare('file-unreachable', '--yes', site(['door', 'bell'], ['bell'], { ssh: 'absent' }))
  await compare('file-removed', 'b --remove')
})
