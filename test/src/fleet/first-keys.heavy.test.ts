/** The offer of `lyre install` to create a list of devices. */

import { existsSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { PassThrough } from 'node:stream'
import t, { type Test } from 'tap'
import { createOperator } from '../../../cli/subcommands/install/terminal-operator.ts'
import { refuseExistingNetwork } from '../../../src/fleet/laptop/first-keys.ts'
import { beginList, showList } from '../../../src/fleet/laptop/project-list.ts'
import { planList } from '../../../src/fleet/plan/list-plan.ts'
import { createLyre } from '../../../src/index.ts'
import { devices } from '../../../src/libraries/devices/index.ts'
import { readProject } from '../../../src/project/read.ts'
import { newFolder } from '../../support/folders.ts'

/** Installs the new machine `a`, while `b` has `keys`. A person types `answer`. */
function offer(t: Test, { answer = 'y', flags = {}, keys = {}, roles = {} }) {
  const folder = newFolder(t)
  const file = join(folder, 'lyre.jsonc')
  const key = join(folder, 'network.key')
  const programs = { door: { run: 'door.js' } }
  const machines = { a: { programs: ['door'] }, b: { programs: ['door'] } }
  writeFileSync(file, JSON.stringify({ name: 'house', programs, machines, roles }))
  const project = readProject(file)

  const { signal } = new AbortController()
  const input = Object.assign(new PassThrough(), { isTTY: true })
  input.write(`${answer}\n`)
  const io = { input, errors: new PassThrough(), signal, variables: {} }
  const open = async () => ({ look: async () => ({ keys }) })
  const hooks = { signal, print() {}, printJson() {}, output: { ready() {} } }
  const operator = createOperator({ key, ...flags }, io, hooks)
  const seen = [{ machine: project.machines[0], findings: { keys: {} } }]
  const plan = planList({ project, machines: project.machines, order: flags }, {})
  const done = refuseExistingNetwork({ wanted: { order: flags }, operator, open }, project, seen)
    .then(() => showList(operator, plan))
    .then(() => beginList(operator, plan))
  return { key, input, done }
}

t.test('a new list has the default rules unless the file names everyone', async (t) => {
  const countRules = async (roles: object) => {
    const { key, input, done } = offer(t, { roles })
    await done
    t.notOk(input.destroyed, 'the terminal can answer a further question')
    const lyre = createLyre({ networkKey: key, interface: '127.0.0.1' })
    return devices(lyre)
      .list()
      .roles.flatMap(({ rules }) => rules).length
  }
  t.equal(await countRules({}), 3)
  t.equal(await countRules({ everyone: {} }), 0)
})

t.test('no key is created without consent, or beside a network', async (t) => {
  for (const [given, outcome] of [
    [{ answer: 'n' }, /nothing has changed/],
    [{ flags: { replace: true } }, /--replace needs the keys/],
    [{ keys: { network: 'theirs' } }, /ssh -t b.local sudo lyre pair.*--join.*devices recover/s],
  ] as const) {
    const { key, done } = offer(t, given)
    t.match(await done.then(() => 'planned', String), outcome)
    t.notOk(existsSync(key))
  }
})
