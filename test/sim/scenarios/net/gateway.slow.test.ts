/** The gateway of the guide, with the real clients and servers of MQTT and Modbus. */

import { cpSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import t from 'tap'
import { run } from '../../../support/command.ts'
import { newFolder } from '../../../support/folders.ts'

const ROOT = fileURLToPath(new URL('../../../../', import.meta.url))
const PROJECT = join(ROOT, 'test/fixtures/scenarios/gateway')

/** @param edits for each file to change, a text and its replacement. */
function sweep(t, flags, edits = {}) {
  const folder = newFolder(t)
  cpSync(PROJECT, folder, { recursive: true })
  writeFileSync(join(folder, 'package.json'), '{}')
  mkdirSync(join(folder, 'node_modules'))
  symlinkSync(ROOT, join(folder, 'node_modules/lyre'), 'junction')
  for (const name of ['aedes', 'modbus-serial', 'mqtt'])
    symlinkSync(join(ROOT, 'node_modules', name), join(folder, 'node_modules', name), 'junction')

  for (const [name, [text, replacement]] of Object.entries(edits)) {
    const path = join(folder, name)
    writeFileSync(path, readFileSync(path, 'utf8').replace(text, replacement))
  }
  return run(t, 'sim', join(folder, 'scenario.mjs'), '--repro', folder, ...flags.split(' '))
}

t.test('the guide shows these files', async (t) => {
  const guide = readFileSync(join(ROOT, 'docs/guide/testing.md'), 'utf8')
  for (const name of ['gateway.mjs', 'broker.mjs', 'scenario.mjs'])
    t.ok(guide.includes(`// ${name}\n${readFileSync(join(PROJECT, name), 'utf8')}`), name)
})

t.test('the gateway recovers from all faults', async (t) => {
  const { code, text } = await sweep(t, '--seeds 1..4 --strict --fail-on-errors')
  t.match([code, text], [0, /gateway .* messages, \d+ requests/])
  t.notMatch(text, 'warning')
})

for (const [bug, edit] of [
  ['connects to the meter only once', ['!meter.isOpen', '!meter.tried && (meter.tried = true)']],
  ['does not connect to the broker again', ['keepalive: 10', 'reconnectPeriod: 0']],
]) {
  t.test(`a gateway that ${bug} is found`, async (t) => {
    const { code, text } = await sweep(t, '--seeds 1..20 --bail --shrink 0', {
      'gateway.mjs': edit,
    })
    t.match([code, text], [1, '"readings arrive" was still false'])
  })
}

for (const [options, message] of [
  ["machine: 'py'", /has no machine py: it has pi/],
  ["machine: 'pi', roles: ['owner']", /has the rights of that machine/],
]) {
  t.test(`a stand-in with ${options} is a mistake in the scenario`, async (t) => {
    const edits = { 'scenario.mjs': ["machine: 'pi'", options] }
    t.match(await sweep(t, '--seed 1', edits), { code: 2, errors: message })
  })
}

t.test('a broker on another machine is not at localhost, and the report says so', async (t) => {
  const edits = { 'scenario.mjs': ["machine: 'pi'", ''] }
  const { code, text } = await sweep(t, '--seed 1 --faults none', edits)
  t.match([code, text], [1, /never succeeded with a connection to localhost:1883.*ECONNREFUSED/])
})
