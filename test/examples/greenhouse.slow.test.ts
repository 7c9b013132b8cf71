/** The watering of examples/greenhouse/, and the commands of its tutorial. */

import { dirname, join } from 'node:path'
import t from 'tap'
import { openMap } from '../../src/libraries/maps/index.ts'
import { run, startCommand } from '../support/command.ts'
import { compileExample, copyExample } from '../support/example-projects.ts'
import { newFolder } from '../support/folders.ts'
import { NEEDS_SIGNALS } from '../support/platform.ts'
import { fault, play } from '../support/scenarios.ts'

const file = compileExample('greenhouse')

/** The options of project() for soil that never changes. */
function withSoil(percent: number, switchPump: (isOn: boolean) => void) {
  const hardware = { readMoisture: async () => percent }
  const modules = { './hardware.js': { connectHardware: () => hardware, switchPump } }
  return { file, programs: { sensor: { modules }, pump: { modules } } }
}

t.test('the soil dries and is watered within a minute, also if a sensor is stuck', async (t) => {
  const readings = []
  const pumps = []
  const define = ({ project, program }) => {
    pumps.push(...project({ file }).program('pump').copies)
    function stuck({ lyre }) {
      void lyre.every(1_000, () => lyre.set('moisture', 0))
      lyre.on('value', ({ key, value }) => key === 'moisture' && value && readings.push(value))
    }
    program('stuck', stuck, { roles: ['owner'] })
  }
  t.equal((await play(define, [], { calmMs: 50_000 })).failure, undefined)
  t.same(pumps[0].output.slice(0, 2), ['the pump is on', 'the pump is off'])
  t.ok(Math.min(...readings) > 30 && Math.min(...readings) < 35)
  t.ok(Math.max(...readings) > 60 && Math.max(...readings) < 80)
})

t.test('the soil is watered although the card of the pump is broken', async (t) => {
  let isOn = false
  const seen = []
  const define = ({ project }) => {
    const soil = withSoil(20, (wanted) => {
      isOn = wanted
    })
    const [pump] = project(soil).program('pump').copies
    setTimeout(() => Object.assign(pump.disk, { isReadOnly: true }), 1_000)
    setTimeout(() => {
      seen.push(isOn)
      pump.disk.isReadOnly = false
      pump.kill()
      setTimeout(() => seen.push(isOn), 900)
    }, 20_000)
  }
  t.equal((await play(define, [], { calmMs: 50_000 })).failure, undefined)
  t.same(seen, [true, false], 'and a pump that stops is off')
})

t.test('all programs survive a first start on full cards', async (t) => {
  const full = fault('full', 0, 5_000, { machines: ['pi-1', 'pi-2', 'pi-3'] })
  const define = ({ project }) => void project({ file })
  t.equal((await play(define, [full], { calmMs: 50_000 })).failure, undefined)
})

t.test('the controllers obey their map, also after a restart without the writer', async (t) => {
  const wateredAt = []
  const define = ({ project, program, now }) => {
    project(withSoil(40, (isOn) => isOn && wateredAt.push(now())))
    async function write(lyre) {
      const limits = await openMap(lyre, 'limits', { memory: true })
      await limits.set('dry', 45)
      await lyre.stop()
    }
    program('laptop', ({ lyre }) => void setTimeout(write, 20_000, lyre), { roles: ['owner'] })
  }
  const cut = fault('power', 25_000, 5_000, { machines: ['pi-1', 'pi-2'] })
  t.equal((await play(define, [cut], { calmMs: 50_000 })).failure, undefined)
  t.ok(wateredAt[0] > 20_000 && wateredAt.at(-1) > 30_000)
})

t.test('the greenhouse passes its checks', async (t) => {
  const folder = dirname(copyExample('greenhouse', newFolder(t)))
  const scenario = join(folder, 'greenhouse.scenario.ts')
  const ended = await run(t, 'sim', scenario, '--seeds', '1..2', '--repro', folder)
  t.match(ended, { code: 0, text: /2 passed/ })
  t.notMatch(ended.text, 'callContext()', 'the programs have one copy of Lyre')
})

t.test('under lyre dev, the other controller takes over', NEEDS_SIGNALS, async (t) => {
  const project = ['--project', copyExample('greenhouse', newFolder(t))]
  const dev = startCommand(t, ['dev', ...project, '--listen', '0'])
  const [url] = /http:\S+/.exec(await dev.next('http:'))
  t.equal((await fetch(url)).status, 200)

  const [leader] = /pi-\d/.exec(await dev.next('leads in term'))
  dev.type(`off ${leader}`)
  await dev.next(`${leader === 'pi-1' ? 'pi-2' : 'pi-1'}/controller leads in term`)
  t.match(await run(t, 'call', 'pump.water', '--dev', ...project), { code: 0 })
  await dev.next('the pump is on')
  dev.process.kill('SIGINT')
  await dev.exited
})
