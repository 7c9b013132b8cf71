import t from 'tap'
import { nodesByAppOf } from '../../../src/fleet/installer/runtime-folder.ts'
import { checkOtherApps } from '../../../src/fleet/plan/other-apps.ts'
import { Machine } from '../../../src/fleet/systemd/machine.ts'
import { currentOf } from '../../../src/project/machine-paths.ts'
import { wholeList } from '../../support/list-patterns.ts'

function running(names, variables = []) {
  const programs = names.map((name) => ({
    name,
    variables: [['LYRE_DEFAULT_NAME', `pi/${name}`]],
  }))
  return { programs, variables }
}

async function machineWith(t, apps) {
  const machine = new Machine({ root: t.testdir() } as never)
  for (const [app, settings] of Object.entries(apps))
    await machine.write(`${currentOf(app)}/settings.json`, JSON.stringify(settings))
  return nodesByAppOf(machine)
}

t.test('a project may not add a node whose name another application uses', async (t) => {
  const found = await machineWith(t, { heat: running(['sensor']), cold: running(['fan']) })
  const refusal = /heat already runs pi\/sensor\n.*--app heat --remove/
  t.throws(() => checkOtherApps('new', running(['sensor']), found), refusal)
  t.throws(() => checkOtherApps('cold', running(['fan', 'sensor']), found), refusal)
})

t.test('the first installation names the other application, and later ones do not', async (t) => {
  const found = await machineWith(t, { heat: running(['sensor']) })
  t.match(
    checkOtherApps('cold', running(['fan']), found),
    wholeList([/also runs heat, .*heat --remove$/]),
  )
  t.same(checkOtherApps('cold', running(['sensor']), { ...found, cold: found.heat }), [])
})

t.test('the default port is the same whether it is written out or not', async (t) => {
  const found = await machineWith(t, { heat: running(['sensor'], [['LYRE_PORT', '5670']]) })
  t.throws(() => checkOtherApps('cold', running(['sensor']), found), /heat already runs/)
})

t.test('an application on another port does not matter', async (t) => {
  const found = await machineWith(t, { heat: running(['sensor'], [['LYRE_PORT', '5700']]) })
  t.same(checkOtherApps('cold', running(['sensor']), found), [])
})
