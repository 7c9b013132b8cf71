/** How `lyre install` brings the maps of a moved program to its new copy, in virtual time. */

import { readdirSync } from 'node:fs'
import { PassThrough } from 'node:stream'
import t from 'tap'
import { createOperator } from '../../../cli/subcommands/install/terminal-operator.ts'
import { fileNameOf } from '../../../protocol/maps/file-format.ts'
import { Simulation } from '../../../sim/index.ts'
import { withMapsHeld } from '../../../src/fleet/laptop/moved-maps.ts'
import { findStoredMaps } from '../../../src/fleet/plan/stored-maps.ts'
import { openMap } from '../../../src/libraries/maps/index.ts'
import { newFolder } from '../../support/folders.ts'
import { wholeList } from '../../support/list-patterns.ts'
import { IS_WINDOWS } from '../../support/platform.ts'

const POSIX = { skip: IS_WINDOWS && 'a simulated disk cannot have the paths of Windows' }

async function begin(t) {
  const network = new Simulation({ seed: 1 })
  t.teardown(() => network.stop())
  const start = (name: string) => network.createLyre({ name, state: '/state' })
  const old = start('a/heater')
  await network.runUntil(openMap(old, 'settings').then((map) => map.set('target', 25)))

  const root = newFolder(t)
  const errors = new PassThrough({ encoding: 'utf8' })
  const io = { network, errors, output: new PassThrough(), signal: new AbortController().signal }
  const wanted = { project: { name: 'farm', root, file: 'lyre.jsonc' }, order: {} }
  const stored = { from: 'a', program: { name: 'heater' }, file: fileNameOf('settings') }
  const move = (install: () => Promise<void>) =>
    network.runUntil(withMapsHeld(createOperator({}, io, io), wanted, [stored as never], install))
  return { network, start, old, move, errors, left: () => readdirSync(`${root}/.lyre`).sort() }
}

t.test('the new copy of the only holder starts with the entries', POSIX, async (t) => {
  const { start, old, move, left } = await begin(t)
  const code = await move(async () => {
    await old.stop()
    t.equal((await openMap(start('b/heater'), 'settings')).get('target'), 25)
  })
  t.equal(code, 0)
  t.same(left(), ['.gitignore'])
})

t.test('a map that no machine confirms stays on this computer', POSIX, async (t) => {
  const { old, move, errors, left } = await begin(t)
  t.equal(await move(() => old.stop()), 1)
  t.match(errors.read(), /map keep settings --state/)
  t.match(left(), wholeList(['.gitignore', /^maps-/]))
})

t.test('a map that no node has open is refused before any machine changes', POSIX, async (t) => {
  const { network, old, move } = await begin(t)
  await network.runUntil(old.stop())
  await t.rejects(
    move(async () => void t.fail('it has installed')),
    /map settings cannot leave a.* \/var\/lib\/farm\/heater\/maps\/settings-/,
  )
})

t.test('the maps of a program that is given up are held if it may have a successor', async (t) => {
  const machine = (before: string[], after: string[]) => ({
    machine: { stated: { programs: after.map((name) => ({ name })) } },
    findings: { settings: { programs: before.map((name) => ({ name })) } },
    mapFiles: { get: () => [fileNameOf('settings'), `${fileNameOf('left')}.old`] },
  })
  const held = (...machines: object[]): string[] =>
    findStoredMaps(machines as never).map(({ program }) => program.name)

  t.same(held(machine(['fan'], []), machine([], ['fan'])), ['fan'], 'moved')
  t.same(held(machine(['fan'], []), machine(['fan'], ['fan'])), ['fan'], 'half moved')
  t.same(held(machine(['fan', 'pump'], ['vent', 'pump'])), ['fan'], 'renamed')
  t.same(held(machine(['fan', 'pump'], ['pump'])), [], 'deleted')
  t.same(held(machine([''], ['fan'])), [], 'named for the first time')
})
