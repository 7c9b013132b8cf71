/** Updates that are all or nothing, under power cuts and full disks. */

import assert from 'node:assert/strict'
import t from 'tap'
import { scenario } from '../../../../sim/scenarios/scenario.ts'
import updates from '../../../fixtures/scenarios/updates.ts'
import { failureInField, playInField } from '../../../support/field.ts'
import { createMachine } from '../../../support/installer.ts'
import { findFailure } from '../../../support/scenarios.ts'
import { chooseSeeds } from '../../../support/seeds.ts'
import { createFleet } from '../../../support/updates.ts'

t.test('a machine always has one whole version', async (t) => {
  await playInField(t, chooseSeeds(8), (seed, field) =>
    failureInField(updates, { seed, field, calmMs: 50_000 }),
  )
})

t.test('the scenario fails if folders are not synced', async (t) => {
  const unsynced = scenario((tools) => {
    const program = (name, main, options) => {
      const careless = (context) => {
        Object.assign(context.disk, { sync: async () => {} })
        return main(context)
      }
      return tools.program(name, careless, options)
    }
    updates.define({ ...tools, program })
  }, updates.options)
  t.match(await findFailure(unsynced, 100), { check: /one whole version/ })
})

const CHANGES = ['rename', 'symlink', 'unlink', 'rmdir', 'fsync']

for (const [text, last] of [
  ['two', 'two'],
  ['broken', 'one'],
]) {
  t.test(`the power may fail after each step of the switch to "${text}"`, async (t) => {
    const filesOf = (main) => ({ 'app/main': main, 'app/lib/code': main, [main]: main })
    const wrong = []
    let steps = 0
    for (let isCut = true; isCut; steps++) {
      const fleet = await createFleet({ seed: steps + 1 })
      const { simulation } = fleet
      const look = () => String(['app/main', 'app/lib/code', 'one', text].map(fleet.read))
      const whole = { one: 'one,one,one,', [text]: `${text},${text},,${text}` }

      await fleet.start()
      await fleet.update(filesOf('one'))
      fleet.disk.writeFile('/opt/app/data/db', 'data')
      await fleet.offer(filesOf(text))
      await fleet.next('fetching')

      let count = 0
      simulation.observe({ disk: ({ call }) => CHANGES.includes(call) && count++ })
      const isOver = () => ['done', 'failed'].includes(fleet.steps.at(-1).state)
      await simulation.runUntil(() => count > steps || isOver())
      isCut = !isOver()

      await fleet.restart()
      if (!Object.values(whole).includes(look())) wrong.push(`${look()} after step ${steps}`)
      await fleet.next('done', 'failed')
      const end = `${look()} ${fleet.read('app/data/db')}`
      if (end !== `${whole[last]} data`) wrong.push(`${end} at the end, after step ${steps}`)
    }

    t.same(wrong, [])
    t.ok(steps > 20, `${steps} steps`)
  })
}

t.test(
  'the power may fail after each step of a rollback that restores a shared file',
  async (t) => {
    const code = 'app/node_modules/lib/code'
    const filesOf = (main) => ({ main, 'node_modules/lib/code': 'code' })
    const wrong = []
    let steps = 0
    for (let isCut = true; isCut; steps++) {
      const machine = await createMachine({ seed: steps + 1, sharePackages: true })
      const look = () => String(['app/main', code].map(machine.read))
      await machine.open()
      await machine.update(filesOf('one'))
      const offer = await machine.publish(filesOf('two'))
      machine.options.trial = async ({ isReturn }) => {
        if (!isReturn) await machine.calls.writeFile(`/opt/${code}`, 'edit', { flush: true })
        return isReturn
      }

      let count = 0
      machine.simulation.observe({
        disk: ({ call }) => machine.state.pending && CHANGES.includes(call) && count++,
      })
      machine.begin(offer).then(() => {
        isCut = false
      }, assert.fail)
      await machine.run(() => count > steps || !isCut)

      machine.crash()
      if (!/^(one,code|two,)/.test(look())) wrong.push(`${look()} after step ${steps}`)
      await machine.resume()
      if (look() !== 'one,code') wrong.push(`${look()} at the end, after step ${steps}`)
    }

    t.same(wrong, [])
    t.ok(steps > 10, `${steps} steps`)
  },
)

t.test('the power may fail after each step in which local files become data', async (t) => {
  const wrong = []
  let steps = 0
  for (let isCut = true; isCut; steps++) {
    const machine = await createMachine({ seed: steps + 1 })
    const { simulation, read } = machine
    const database = async () => {
      const path = await machine.resolve('app/db')
      return String([path, `${path}-wal`].map(read))
    }

    await machine.open()
    await machine.update({ main: 'one' })
    machine.write('app/db', 'app/db-wal', 'app/data/a')
    const offer = await machine.publish({ main: 'two', 'data/b': 'seed' })

    let count = 0
    const changes = [...CHANGES, 'link']
    simulation.observe({
      disk: ({ call }) => machine.state.pending && changes.includes(call) && count++,
    })
    machine.begin(offer, ['app/data/', 'app/db']).then(() => {
      isCut = false
    }, assert.fail)
    await machine.run(() => count > steps || !isCut)

    machine.crash()
    if ((await database()) !== 'app/db,app/db-wal') wrong.push(`the database after step ${steps}`)
    await machine.resume()
    const end = String([await database(), ...['app/main', 'app/data/a', 'app/data/b'].map(read)])
    if (end !== 'app/db,app/db-wal,two,app/data/a,seed') wrong.push(`${end} after step ${steps}`)
  }

  t.same(wrong, [])
  t.ok(steps > 20, `${steps} steps`)
})
