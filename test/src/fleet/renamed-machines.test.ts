import t from 'tap'
import { planChanges } from '../../../src/fleet/plan/plan.ts'
import { renameAdvice } from '../../../src/fleet/plan/renamed-machines.ts'
import { wantedMachineOf } from '../../../src/fleet/plan/wanted.ts'
import { createProject } from '../../cli/subcommands/dev/project-folder.ts'
import { wholeList } from '../../support/list-patterns.ts'

const device = (name, role = 'shed@sensor') => ({ name, roles: [role], nodes: [] })

t.test('a new machine that does not answer may be a device with its programs', async (t) => {
  const { project } = createProject(t, {})
  const machines = [wantedMachineOf(project, project.machines[0])]
  const seen = { machines: [], announced: new Map(), membership: { devices: [device('old')] } }
  const { warnings } = planChanges({ project, machines, order: {} }, seen)
  t.match(warnings, wholeList([/devices set old --rename pi/]))
})

t.test('a listed machine, and a device with other programs, get no such advice', async (t) => {
  const { project } = createProject(t, {})
  for (const devices of [[device('pi'), device('old')], [device('old', 'shed@door')], []])
    t.equal(renameAdvice(project, 'pi', { devices }), undefined)
})
