/** An install that would take a machine out of its group. */

import t from 'tap'
import { confirmGroupChanges } from '../../../src/fleet/laptop/group-changes.ts'
import { wantedMachineOf } from '../../../src/fleet/plan/wanted.ts'
import { createProject } from '../../cli/subcommands/dev/project-folder.ts'
import { wholeList } from '../../support/list-patterns.ts'

const OTHER = {
  name: 'shed',
  group: 'REAL',
  programs: { sensor: { run: 'a.js' } },
  machines: { pi: { programs: ['sensor'] } },
}

/** The machine pi is in the group `present`, and gets FLEET. Without an answer, it is a script. */
async function install(t, { other = OTHER, present = 'REAL', answer, order = {} } = {}) {
  const files = { 'real.jsonc': JSON.stringify(other), 'package.json': '{}' }
  const { project } = createProject(t, {}, files)
  const machine = wantedMachineOf(project, project.machines[0])
  const findings = { hostName: 'raspberrypi', settings: { name: 'pi', group: present } }
  const questions = []
  const ask = async (question) => {
    questions.push(question)
    return answer
  }
  await confirmGroupChanges({ ask }, { project, order }, [{ machine, findings }])
  return questions
}

t.test('a script does not take a machine that another file has in its group', async (t) => {
  const refusal = { name: 'UsageError', message: /pi is in the group REAL of real.jsonc.*--yes/ }
  await t.rejects(install(t), refusal)
  await t.rejects(install(t, { order: { isPartOfDeploy: true } }), refusal)
  const machines = { pump: { ssh: 'pi.local', programs: ['sensor'] } }
  await t.rejects(install(t, { other: { ...OTHER, machines } }), refusal)
})

t.test('a script changes the group of a machine that no other file has there', async (t) => {
  for (const change of [
    { group: 'THIRD' },
    { name: 'barn' },
    { machines: { door: { programs: ['sensor'] } } },
    { typo: 1 },
  ])
    await t.resolves(install(t, { other: { ...OTHER, ...change } }))
})

t.test('a user at a terminal decides each change of a group', async (t) => {
  t.match(await install(t, { answer: true }), wholeList([/move it to FLEET\?/]))
  await t.rejects(install(t, { present: 'OLD', answer: false }), /nothing is installed/)
})

t.test('--yes, a dry run and a machine that keeps its group get no question', async (t) => {
  for (const given of [{ order: { yes: true } }, { order: { dryRun: true } }, { present: 'FLEET' }])
    t.same(await install(t, given), [])
})
