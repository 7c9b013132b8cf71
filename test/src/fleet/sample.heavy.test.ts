/** A machine of a project, as a power cut has left it during the trial of new settings. */

import { cpSync, readFileSync, utimesSync } from 'node:fs'
import t, { type Test } from 'tap'
import { decodeFacts, FACTS_FILE } from '../../../protocol/updates/facts.ts'
import { clearDates } from '../../../src/fleet/installer/received-files.ts'
import { readSettings } from '../../../src/fleet/installer/runtime-folder.ts'
import { undoInterruptedTrial } from '../../../src/fleet/installer/undo-record.ts'
import { readKeptNodes } from '../../../src/fleet/systemd/kept-nodes.ts'
import { Machine } from '../../../src/fleet/systemd/machine.ts'
import { installVersion } from '../../../src/libraries/files/index.ts'
import { decodeState } from '../../../src/libraries/updates/machine/state-file.ts'
import { merge, ownVariablesOf } from '../../../src/project/installed-settings.ts'
import { APPS, ENABLED } from '../../../src/project/machine-paths.ts'
import { newFolder } from '../../support/folders.ts'
import { unpackSample } from '../../support/listed-files.ts'
import { NEEDS_PROC } from '../../support/platform.ts'

const VERSIONS = `${APPS}/.lyre-73c18f81`
const EXCLUDE = ['.venv', 'venv', '__pycache__', '*.csv', '.git', '.env*', '.lyre', '/lyre.jsonc']

function unpackMachine(t: Test): Machine {
  const root = newFolder(t)
  unpackSample('installed-project.ndjson', root)
  const run = async () => ({ isOk: true, output: '', errors: '' })
  return new Machine({ root, node: '', lyre: '', user: undefined, hostName: 'front', run })
}

t.test('the former units, settings and secrets come back', NEEDS_PROC, async (t) => {
  const machine = unpackMachine(t)
  t.ok(await undoInterruptedTrial({ machine, app: 'shop' }))
  t.same(machine.list(ENABLED), ['shop-updates.service', 'shop.service', 'shop@page.service'])

  const settings = merge(readSettings(machine, 'shop') ?? {})
  t.hasStrict(settings, {
    packageName: 'corner-shop',
    defaultMain: 'door.js',
    programs: [{ kind: 'run', wasUnnamed: true }, { kind: 'lyre' }],
    publicVariables: [['TOWN', 'Bonn']],
    capabilities: ['CAP_NET_RAW'],
    isRoot: true,
    restartBlockedMs: 60_000,
    memoryBytesMax: 200 * 2 ** 20,
  })
  t.same(
    settings.programs.map((program) => Object.fromEntries(ownVariablesOf(program, settings))),
    [
      { LYRE_DEFAULT_NAME: 'front/door', PIN: '17', TOKEN: 's3$cret' },
      { LYRE_DEFAULT_NAME: 'front/page', LYRE_WEB_TOKEN: 'sample-token-of-the-page' },
    ],
  )
})

t.test('the kept nodes, the facts and the excluded paths are read', NEEDS_PROC, async (t) => {
  const machine = unpackMachine(t)
  t.same([...readKeptNodes(machine, 'shop')], [['shop.service', 1_500]])
  t.same(decodeFacts(readFileSync(machine.at(`${APPS}/shop/${FACTS_FILE}`))), {
    exclude: EXCLUDE,
    ignored: ['site.json'],
    native: [{ id: 'gpio@1.0.0', path: 'node_modules/gpio' }],
    optionalAddons: ['node_modules/camera'],
    private: ['site.json'],
    withoutNode: true,
  })
  const path = `${VERSIONS}/state.json`
  t.same(decodeState(machine.read(path) ?? '', path)?.exclude, EXCLUDE)
})

t.test('the previous version gets its changed file and its build back', NEEDS_PROC, async (t) => {
  const machine = unpackMachine(t)
  const folder = machine.at('/shop')
  const original = machine.at(`${VERSIONS}/c8503202082d4c4c.original/shop`)
  cpSync(original, folder, { recursive: true })

  // Dates are part of the id of a version.
  clearDates(folder)
  utimesSync(`${folder}/${FACTS_FILE}`, 0, 0)
  for (const name of ['door.js', 'site.json']) utimesSync(`${folder}/${name}`, 0, 1_798_700_000)

  await installVersion(folder, { to: machine.at(APPS), group: 'SHOPS' })
  t.equal(machine.read(`${APPS}/shop/door.js`), '// changed on the machine')
  t.equal(machine.read(`${APPS}/shop/visits.csv`), 'Ada\n')
  t.same(machine.list(`${APPS}/shop/node_modules/gpio`), ['package.json'])
})
