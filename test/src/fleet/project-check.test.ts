import t from 'tap'
import { packagesByAppOf } from '../../../src/fleet/installer/runtime-folder.ts'
import { refuseOtherPackage } from '../../../src/fleet/laptop/installed-project.ts'
import { envFileWarnings, filesWithoutLyre } from '../../../src/fleet/laptop/local-code.ts'
import { checkLyreTravels } from '../../../src/fleet/plan/code-plan.ts'
import {
  inheritSettings,
  mainWarnings,
  refuseSecondCopy,
  secondCopyWarnings,
} from '../../../src/fleet/plan/project-check.ts'
import { Machine } from '../../../src/fleet/systemd/machine.ts'
import { listVersion } from '../../../src/libraries/files/index.ts'
import { findMain } from '../../../src/project/app-programs.ts'
import { type Changes, merge, programFactsOf } from '../../../src/project/installed-settings.ts'
import { currentOf } from '../../../src/project/machine-paths.ts'
import { wholeList } from '../../support/list-patterns.ts'

for (const main of ['dist/server/index.js', './dist/server/index', 'dist/server']) {
  t.test(`the main file is the one that package.json calls ${main}`, async (t) => {
    const root = t.testdir({
      'package.json': JSON.stringify({ main }),
      dist: { 'package.json': '{ "type": "module" }', 'index.js': '', server: { 'index.js': '' } },
      other: { 'index.js': '' },
    })
    t.same(findMain(root), ['dist/server/index.js'])
    t.same(findMain(`${root}/dist`), ['server/index.js'])
    t.same(findMain(`${root}/other`), ['index.js'], 'unless that is outside the folder')
  })
}

t.test('another package is replaced only on request, and hands over no secret', async (t) => {
  const settings = {
    isRoot: true,
    variables: [
      ['TOKEN', 'x'],
      ['LYRE_PORT', '1'],
    ],
  } as const
  const inherit = (packageNames: string[], flags = {}) =>
    inheritSettings(
      { app: 'dist', packageName: 'bell', order: flags, warn() {} },
      { settings, packageNames },
    )
  t.throws(() => inherit(['heating']), /is the package heating, and this one is bell.*--replace/s)
  const { isRoot, variables } = inherit(['heating'], { replace: true })
  t.same([isRoot, variables], [undefined, [['LYRE_PORT', '1']]])
  t.has(inherit(['bell', 'heating']), settings, 'a deploy may have renamed the package')
  t.has(inherit([]), { ...settings, packageName: 'bell' })
})

t.test('Lyre as a development dependency stops only a program that imports it', async (t) => {
  const root = t.testdir({
    'package.json': '{ "devDependencies": { "lyre": "*" } }',
    dist: { 'door.js': 'require("lyre/maps")', 'bundle.js': '' },
  })
  const importers = filesWithoutLyre(`${root}/dist`, await listVersion(`${root}/dist`))
  t.throws(() => checkLyreTravels(importers, ['door.js']), /only in devDependencies/)
  t.match(checkLyreTravels(importers, ['bundle.js']), wholeList([/^door.js imports lyre/]))
})

t.test('a .env of the project is named if the folder has none', async (t) => {
  const root = t.testdir({ 'package.json': '{ "name": "bell" }', '.env': '', dist: {} })
  t.match(
    envFileWarnings({ app: 'dist', folder: `${root}/dist` }),
    wholeList([/\.env stays .* --env/]),
  )
  t.same(envFileWarnings({ app: 'bell', folder: root }), [])
})

t.test('a deploy refuses a package that the machine does not know', async (t) => {
  const root = t.testdir({ 'package.json': '{ "name": "bell" }' })
  const check = (...packageNames: string[]) =>
    refuseOtherPackage(root, { name: 'app', packageNames }, 'pi')
  t.throws(() => check('heating'), /on pi is the package heating, and this one is bell.*--replace/)
  t.doesNotThrow(() => check('bell', 'heating'))
  t.doesNotThrow(() => check())
})

t.test('a new main file is named, unless the user has chosen another one over it', async (t) => {
  const root = t.testdir({ 'package.json': '{ "main": "new.js" }', 'new.js': '' })
  const warningsFor = (saved: Changes) =>
    mainWarnings(root, findMain(root), programFactsOf(merge({ main: ['old.js'] }, saved)))
  t.match(warningsFor({}), wholeList([/keeps running old.js: .* --main new.js/]))
  t.same(warningsFor({ main: ['new.js'] }), [])
  t.same(warningsFor({ defaultMain: 'new.js' }), [])
  t.same(warningsFor({ programs: [{ name: 'door', command: ['door.js'] }] }), [])
})

t.test('the first install of a package under a second name warns', async (t) => {
  const folder = t.testdir({ 'package.json': '{ "name": "bell" }' })
  const machine = new Machine({ root: folder } as never)
  const warningsWith = async (app: string, settings: string): Promise<string[]> => {
    await machine.write(`${currentOf(app)}/settings.json`, settings)
    return secondCopyWarnings(
      { app: 'clone', folder, packageName: 'bell' },
      packagesByAppOf(machine),
    )
  }
  t.same(await warningsWith('damaged', '{'), [])
  t.same(await warningsWith('pump', '{"packageName":"pump"}'), [])
  t.match(
    await warningsWith('door', '{"packageName":"bell"}'),
    wholeList([/the package bell as door/]),
  )
  t.same(await warningsWith('clone', '{"packageName":"bell"}'), [])
})

t.test('a project is not installed beside the copy that --app has made', async (t) => {
  const packageName = 'shop'
  t.throws(
    () => refuseSecondCopy({ app: 'shop', packageName }, { dist: ['shop'] }),
    /"name": "dist"/,
  )
  t.doesNotThrow(() => refuseSecondCopy({ app: 'dist', packageName }, { dist: ['shop'] }))
  t.doesNotThrow(() => refuseSecondCopy({ app: 'shop', packageName }, { dist: ['other'] }))
})

t.test('a renamed project is not installed beside its former self', async (t) => {
  const project = { app: 'store', packageName: 'till' }
  t.throws(
    () => refuseSecondCopy(project, { shop: ['till'] }),
    /"name": "shop".*--app shop --remove/s,
  )
})
