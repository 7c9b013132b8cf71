/** A machine of a project after two installs, whose versions share the files of a package. */

import { cpSync, statSync, utimesSync, writeFileSync } from 'node:fs'
import t, { type Test } from 'tap'
import { FACTS_FILE } from '../../../protocol/updates/facts.ts'
import { localStore } from '../../../src/fleet/common/versions.ts'
import { clearDates } from '../../../src/fleet/installer/received-files.ts'
import { readSettings } from '../../../src/fleet/installer/runtime-folder.ts'
import { settingsFactsOf } from '../../../src/fleet/plan/settings-facts.ts'
import { Machine } from '../../../src/fleet/systemd/machine.ts'
import { installVersion } from '../../../src/libraries/files/index.ts'
import { readKeptFacts } from '../../../src/libraries/updates/machine/kept-version-facts.ts'
import { decodeState } from '../../../src/libraries/updates/machine/state-file.ts'
import { VersionStore } from '../../../src/libraries/updates/machine/version-store.ts'
import { merge, programFactsOf } from '../../../src/project/installed-settings.ts'
import { APPS, stateFolderOf } from '../../../src/project/machine-paths.ts'
import { newFolder } from '../../support/folders.ts'
import { unpackSample } from '../../support/listed-files.ts'
import { NEEDS_PROC } from '../../support/platform.ts'

const HOME = '.lyre-73c18f81'
const PREVIOUS = 'a647f8c6be411c25'
const CURRENT = 'e512b18f43152300'
const COMMIT = '70fc9aaeab4576a5f1f6ca8167bba884b543f265'
const SHARED = 'node_modules/lock/index.js'
const CHANGED = 'node_modules/lock/news.js'
const FILES = ['door.js', 'package.json', 'node_modules/lock/package.json', SHARED, CHANGED]

function unpackMachine(t: Test): Machine {
  const root = newFolder(t)
  unpackSample('installed-shared.ndjson', root)
  const run = async () => ({ isOk: true, output: '', errors: '' })
  return new Machine({ root, node: '', lyre: '', user: undefined, hostName: 'front', run })
}

/** Copies the originals of a version to a folder that can be installed. */
function copyVersion(machine: Machine, version: string): string {
  const folder = machine.at('/shop')
  cpSync(machine.at(`${APPS}/${HOME}/${version}.original/shop`), folder, { recursive: true })
  return folder
}

function install(machine: Machine, folder: string, trial?: () => Promise<void>) {
  const options = { to: machine.at(APPS), group: 'SHOPS', sharePackages: true, trial }
  return installVersion(folder, options)
}

function readActive(machine: Machine): (string | undefined)[] {
  return ['door.js', SHARED, CHANGED].map((name) => machine.read(`${APPS}/shop/${name}`))
}

t.test('the writable folders and the state of a renamed program stay', NEEDS_PROC, async (t) => {
  const machine = unpackMachine(t)
  const { programs, writable } = merge(readSettings(machine, 'shop') ?? {})
  t.same(writable, ['/mnt/usb', '/srv/pictures'])
  t.same(
    programs.map((one) => [one.name, machine.read(`${stateFolderOf('shop', one)}/starts`)]),
    [['gate', 'one\n']],
  )
})

t.test('both versions are whole, and tell their origins and needs', NEEDS_PROC, async (t) => {
  const machine = unpackMachine(t)
  const tools = { store: localStore(), storage: undefined }
  const store = new VersionStore(tools, machine.at(APPS), HOME)
  const path = `${APPS}/${HOME}/state.json`
  const state = decodeState(machine.read(path) ?? '', path)
  for (const version of [state.current, state.previous])
    t.ok((await store.serve(version)).held.isComplete)

  const settings = merge(readSettings(machine, 'shop') ?? {})
  const installation = { name: 'shop', ...programFactsOf(settings), ...settingsFactsOf(settings) }
  const [current, previous] = (await readKeptFacts(store, state, 'front', installation)).versions
  t.same(current.origin, { sender: 'ada@laptop', commit: COMMIT, hasChanges: true })
  t.same([current.machines, current.differences], [['front', 'back'], []])
  t.same(previous.origin, { sender: 'ada@laptop', commit: COMMIT, hasChanges: false })
  t.same(previous.differences, ['lacks the program door', 'still runs gate'])
})

t.test('the previous version comes back with its own packages', NEEDS_PROC, async (t) => {
  const machine = unpackMachine(t)
  const folder = copyVersion(machine, PREVIOUS)
  // Dates are part of the id of a version.
  clearDates(folder)
  utimesSync(`${folder}/${FACTS_FILE}`, 0, 0)
  for (const name of FILES) utimesSync(`${folder}/${name}`, 0, 1_798_700_000)

  const { id } = await install(machine, folder)
  t.equal(id.slice(0, PREVIOUS.length), PREVIOUS)
  t.same(readActive(machine), ['// one', '// lock', '// one'])
})

t.test('a rollback restores a shared file that the trial has changed', NEEDS_PROC, async (t) => {
  const machine = unpackMachine(t)
  const folder = copyVersion(machine, CURRENT)
  writeFileSync(`${folder}/door.js`, '// broken')
  const trial = async () => {
    writeFileSync(machine.at(`${APPS}/shop/${SHARED}`), '// changed in the trial')
    throw new Error('the door is stuck')
  }

  await t.rejects(install(machine, folder, trial), /the door is stuck/)
  t.same(readActive(machine), ['// two', '// lock', '// two'])
})

t.test('an update shares the same file again, and puts nothing aside', NEEDS_PROC, async (t) => {
  const machine = unpackMachine(t)
  const inodeOfShared = () => statSync(machine.at(`${APPS}/shop/${SHARED}`)).ino
  const before = inodeOfShared()
  const folder = copyVersion(machine, CURRENT)
  for (const name of ['door.js', CHANGED]) writeFileSync(`${folder}/${name}`, '// three')

  const { putAside, warnings } = await install(machine, folder)
  t.same([putAside, warnings], [[], []])
  t.same(readActive(machine), ['// three', '// lock', '// three'])
  t.equal(inodeOfShared(), before)
})
