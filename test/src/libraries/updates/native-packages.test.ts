/** Deploys of packages with native code, to machines that have built some of them. */

import t from 'tap'
import { deploy } from '../../../../src/libraries/files/index.ts'
import { createSite } from '../../../support/deploy.ts'
import { createMachine } from '../../../support/installer.ts'
import { wholeList } from '../../../support/list-patterns.ts'

const MAC = Buffer.from('cffaedfe0c000001', 'hex')
const X64 = Buffer.from(`${'7f454c460201'.padEnd(36, '0')}3e00`, 'hex')
const any = (...names: string[]) => Object.fromEntries(names.map((name) => [name, '*']))

/** The files of an installed package. */
function pack(name: string, fields = {}, files = {}) {
  const all = { 'package.json': JSON.stringify({ name, version: '1.0.0', ...fields }), ...files }
  return Object.fromEntries(
    Object.entries(all).map(([file, content]) => [`node_modules/${name}/${file}`, content]),
  )
}

/** A package whose addon lies in a package for each platform, as a Mac has it. */
const split = (name: string) => ({
  ...pack(name, { optionalDependencies: any(`${name}-darwin-arm64`, `${name}-linux-arm64`) }),
  ...pack(`${name}-darwin-arm64`, { os: ['darwin'], cpu: ['arm64'] }, { 'a.node': MAC }),
})

const gpio = (version = '1.0.0', files = {}) => ({
  'package.json': JSON.stringify({ dependencies: any('gpio', 'shared') }),
  ...pack(
    'gpio',
    { version, bin: 'index.js', dependencies: any('nan', 'shared') },
    { 'binding.gyp': '', 'index.js': 'of the laptop', ...files },
  ),
  ...pack('nan'),
  ...pack('shared'),
})

/** @param machines for each name, its processor and then its builds. */
async function createFleet(machines: Record<string, string[]>) {
  const site = await createSite([])
  const add = async (name: string, [processor, ...builds]: string[]) => {
    const platform = { system: 'linux', processor, abi: '115' }
    await site.on(name, {
      packages: true,
      installation: { name: 'app', platform, builds, exclude: [] },
    })
    for (const id of builds) {
      const path = `/opt/.native/app/current/${id}/node_modules/${id.replace(/@\d.*/, '')}`
      site.simulation.disk(site.nodes[name]).writeFile(`${path}/index.js`, id)
    }
  }
  for (const [name, facts] of Object.entries(machines)) await add(name, facts)

  let count = 0
  const warnings: string[] = []
  const send = async (files: object, options = {}) => {
    const lyre = await site.laptop({ main: String(++count), ...files })
    lyre.on('warning', ({ text }) => warnings.push(text))
    const running = deploy(lyre, 'G', '/app', { probationMs: 0, ...options })
    return await site.simulation.runUntil(running.finally(() => lyre.stop()))
  }
  const codeOf = (machine: string, name = 'gpio') =>
    site.read(machine, `node_modules/${name}/index.js`)
  const has = (name: string) => site.read('pi', `node_modules/${name}/package.json`) !== undefined
  return { site, add, send, warnings, codeOf, has }
}

t.test('a built package stays behind with all that only it needs', async (t) => {
  const { site, send, codeOf, has } = await createFleet({ pi: ['arm64', 'gpio@1.0.0'] })
  await send(gpio())
  t.same([codeOf('pi'), has('nan'), has('shared')], ['gpio@1.0.0', false, true])
  t.equal(site.read('pi', 'node_modules/.bin/gpio'), 'gpio@1.0.0')
})

t.test('no machine switches while one lacks a build', async (t) => {
  const fleet = await createFleet({ a: ['arm64', 'gpio@2.0.0'], b: ['x64', 'gpio@1.0.0'] })
  await t.rejects(fleet.send(gpio('2.0.0', { 'a.node': X64 })), {
    message: 'gpio@2.0.0 must be built on b: run lyre install b.local --app /app',
  })
  t.same(fleet.site.tried, [])
})

t.test('a rollback returns to the build that its version had', async (t) => {
  const { site, send, codeOf } = await createFleet({ pi: ['arm64', 'gpio@1.0.0', 'gpio@2.0.0'] })
  await send(gpio())
  await t.rejects(send({ ...gpio('2.0.0'), main: 'broken' }))
  t.equal(codeOf('pi'), 'gpio@1.0.0')
  await send(gpio('2.0.0'))
  t.equal(codeOf('pi'), 'gpio@2.0.0')
  await site.deploy(undefined)
  t.equal(codeOf('pi'), 'gpio@1.0.0')
})

t.test("one version serves machines with builds and those that use the laptop's", async (t) => {
  const { send, codeOf } = await createFleet({ pi: ['arm64', 'gpio@1.0.0'], pc: ['x64'] })
  await send(gpio('1.0.0', { 'a.node': X64 }))
  t.same([codeOf('pi'), codeOf('pc')], ['gpio@1.0.0', 'of the laptop'])
})

t.test('an addon for another Node.js needs a build', async (t) => {
  const { send } = await createFleet({ pc: ['x64'] })
  const addon = (symbol: string) => ({
    'build/helper.node': X64,
    'build/a.node': Buffer.concat([X64, Buffer.from(symbol)]),
  })
  const config = { 'build/config.gypi': '"node_module_version": 127' }
  await t.rejects(send(gpio('1.0.0', addon('node_register_module_v127'))), /must be built/)
  await t.rejects(send(gpio('1.0.0', { ...addon('node_module_register'), ...config })), /must be/)
  await t.resolves(send(gpio('1.0.0', addon('node_register_module_v115'))))
})

t.test('packages for a platform are needed unless their user is optional', async (t) => {
  const { site, send, has } = await createFleet({ pi: ['arm64'] })
  const files = {
    'package.json': JSON.stringify({ dependencies: any('image', 'codec') }),
    ...pack('codec', { optionalDependencies: any('fast') }),
    ...split('image'),
    ...split('fast'),
  }
  await t.rejects(send(files), { message: /^image@1.0.0 must be built/ })
  await send(files, { exclude: ['node_modules/image'] })
  t.notOk(has('image-darwin-arm64'), 'an excluded package takes its own along')
  t.has(JSON.parse(site.read('pi', '.lyre-facts.json')), {
    optionalAddons: wholeList(['node_modules/fast-darwin-arm64']),
  })
})

t.test('an optional package of the project only warns, and uses a build if it can', async (t) => {
  const { send, codeOf, warnings } = await createFleet({ a: ['arm', 'gpio@1.0.0'], b: ['arm'] })
  await send({ ...gpio(), 'package.json': JSON.stringify({ optionalDependencies: any('gpio') }) })
  t.equal(codeOf('a'), 'gpio@1.0.0')
  t.match(warnings, wholeList([/optional gpio@1.0.0 must be built on b/]))
})

t.test('a machine keeps its build if the package is excluded for others', async (t) => {
  const { send, codeOf } = await createFleet({ a: ['arm', 'gpio@1.0.0'], b: ['arm'] })
  await send(gpio(), { exclude: ['node_modules/gpio'] })
  t.same([codeOf('a'), codeOf('b')], ['gpio@1.0.0', undefined])
  await t.rejects(send(gpio('2.0.0'), { exclude: ['node_modules/gpio'] }), /must be built on a:/)
})

t.test('a package without an addon is named if no machine builds it', async (t) => {
  const { site, send, warnings } = await createFleet({})
  await site.on('pi', { packages: true })
  await send(gpio())
  t.match(warnings, wholeList([/gpio@1.0.0 has no native addon/]))
})

t.test('a package from git is not looked up in the registry', async (t) => {
  const { send } = await createFleet({ pi: ['arm64'] })
  const project = JSON.stringify({ dependencies: { gpio: 'github:ada/gpio' } })
  await t.rejects(send({ ...gpio(), 'package.json': project }), /is from no registry/)
})

t.test('a machine checks builds and addons itself', async (t) => {
  const machine = await createMachine()
  await machine.open()
  machine.versions.platform = { system: 'linux', processor: 'arm64' }
  const entry = { id: '@a/b@1.0.0', path: 'node_modules/@a/b' }
  const foreign = ['node_modules/@a/b-darwin-arm64']
  const update = (facts: object, files: object = split('@a/b')) =>
    machine.update({ main: '', '.lyre-facts.json': JSON.stringify(facts), ...files }, [])
  await t.rejects(update({ native: [entry] }, {}), /has not built @a\/b@1.0.0: run lyre install/)
  await t.rejects(update({ native: [{ ...entry, replaces: foreign }] }), /cannot run/)
  t.match(await update({ optionalAddons: foreign }), { state: 'done' })

  machine.write('.native/app/current/@a/b@1.0.0/node_modules/@a/b/built')
  t.match(await update({ native: [{ ...entry, replaces: foreign }] }), { state: 'done' })
  t.same((await update({ native: [entry] }, {})).putAside, [])
  t.ok(machine.read('app/node_modules/@a/b/built'))
})
