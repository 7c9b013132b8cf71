/** A machine builds native packages, with a stand-in for npm. */

import { execFileSync } from 'node:child_process'
import * as fs from 'node:fs'
import { dirname } from 'node:path'
import t, { type Test } from 'tap'
import {
  buildPackages,
  nativeTargetOf,
  selectBuildsScript,
} from '../../../src/fleet/installer/package-builds.ts'
import { Machine } from '../../../src/fleet/systemd/machine.ts'
import { installVersion } from '../../../src/libraries/files/index.ts'
import { newFolder } from '../../support/folders.ts'
import { wholeList } from '../../support/list-patterns.ts'
import { NEEDS_PROC } from '../../support/platform.ts'

function put(path: string, text: string): void {
  fs.mkdirSync(dirname(path), { recursive: true })
  fs.writeFileSync(path, text)
}

/** @param errorsOf what npm prints if it fails. It builds no addon for the package `bare`. */
function begin(t: Test, errorsOf = (_line: string): string | false => false) {
  const root = newFolder(t)
  const lines: string[] = []

  const run = async (command: string, args: readonly string[]) => {
    lines.push(args.join(' '))
    const errors = command === 'env' && errorsOf(args.join(' '))
    if (!errors && args.includes('install')) {
      const folder = args[args.indexOf('--prefix') + 1]
      const project = JSON.parse(fs.readFileSync(`${folder}/package.json`, 'utf8'))
      for (const [name, version] of Object.entries(project.dependencies)) {
        const path = `${folder}/node_modules/${name}`
        put(`${path}/package.json`, JSON.stringify({ name, version }))
        put(`${path}/binding.gyp`, '')
        if (project.allowScripts[name] && name !== 'bare') put(`${path}/a.node`, String(version))
      }
    }
    return { isOk: !errors, output: '', errors: errors || '' }
  }

  const node = `${root}/nvm/bin/node`
  const machine = new Machine({ root, node, lyre: '', user: 'owner', hostName: 'pi', run })

  const build = (names: string[], version = '1.0.0', isOptional = false) => {
    const dependencies = { nan: '2.0.0' }
    const missing = names.map((name) => ({ machine: 0, name, version, dependencies, isOptional }))
    return buildPackages(
      machine,
      'app',
      missing,
      names.map((name) => `${name}@${version}`),
    )
  }

  return { root, machine, lines, build, builds: () => nativeTargetOf(machine, 'app').builds }
}

t.test("npm gets exact versions, and the services' Node.js", NEEDS_PROC, async (t) => {
  const { root, machine, lines, build } = begin(t)
  put(`${root}/nvm/include/node/node.h`, '')
  await build(['@a/b'])
  t.has(JSON.parse(machine.read('/opt/lyre/.native/app/current/@a/b@1.0.0/package.json') ?? ''), {
    dependencies: { '@a/b': '1.0.0' },
    overrides: { nan: '2.0.0' },
  })
  t.match(lines[0], `PATH=${root}/nvm/bin:`)
  t.match(lines[0], `nodedir=${root}/nvm `)
})

t.test('a failure names the command that helps, and leaves nothing', NEEDS_PROC, async (t) => {
  for (const [failing, errors, advice] of [
    ['npm', "env: 'npm': No such file or directory", /apt-get install .* npm/],
    ['bare@', 'npm error gyp ERR! stack Error: not found: make', /apt-get .* build-essential/],
    ['bare@', 'npm ERR! make: g++: No such file or directory', /apt-get .* build-essential/],
    ['bare@', 'npm ERR! code EAI_AGAIN', /reach the registry.* sudo npm ping/],
    ['bare@', 'a.cc:1: fatal error: gpiod.h: No such file', /apt-file search gpiod.h/],
    ['bare@', '', /bare@1.0.0 without an addon/],
  ] as const) {
    const { root, build } = begin(t, (line) => line.includes(failing) && errors)
    await t.rejects(build(['good', 'bare']), advice)
    t.same(fs.readdirSync(root), [])
  }
})

t.test('an optional package that fails is a warning', NEEDS_PROC, async (t) => {
  const { build, builds } = begin(t)
  t.match(await build(['bare', 'good'], '1.0.0', true), wholeList([/without the optional bare/]))
  t.same(builds(), ['good@1.0.0'])
})

t.test('npm asks the registry for a version that its cache lacks', NEEDS_PROC, async (t) => {
  const { build, builds } = begin(t, (line) => /offline/.test(line) && 'npm error code ETARGET')
  await build(['a'])
  t.same(builds(), ['a@1.0.0'])
})

t.test('an older npm uses the cache of a newer one', NEEDS_PROC, async (t) => {
  const { build, builds } = begin(t, (line) => !/--before/.test(line) && 'npm ERR! code EAI_AGAIN')
  await build(['a'])
  t.same(builds(), ['a@1.0.0'])
})

t.test('a build stays as long as a stored version needs it', NEEDS_PROC, async (t) => {
  const { root, machine, build, builds } = begin(t)
  for (const version of ['1.0.0', '2.0.0', '3.0.0']) {
    await build(['a'], version)
    const native = [{ id: `a@${version}`, path: 'node_modules/a' }]
    put(`${root}/app/.lyre-facts.json`, JSON.stringify({ native }))
    await installVersion(`${root}/app`, { to: `${root}/opt/lyre`, group: 'G' })
  }
  await build(['a'], '4.0.0')
  t.same(builds(), ['a@2.0.0', 'a@3.0.0', 'a@4.0.0'])
  t.equal(machine.read('/opt/lyre/app/node_modules/a/a.node'), '3.0.0')
})

t.test('a program starts with the builds for its own Node.js', NEEDS_PROC, async (t) => {
  const { root, machine, build } = begin(t)
  await build(['a'])
  await machine.makeFolder('/opt/lyre/.native/app/arm64-999')
  await machine.link('/opt/lyre/.native/app/current', 'arm64-999')
  execFileSync('sh', ['-c', selectBuildsScript('app').replace('/opt', `${root}/opt`)])
  t.same(machine.list('/opt/lyre/.native/app/current'), ['a@1.0.0'])
})
