// Tests the programs under crashes, power cuts, partitions and full disks: npx lyre sim greenhouse/greenhouse.scenario.ts --seeds 1..200
import type { LyreOptions } from 'lyre'
import { openFeed } from 'lyre/feeds'
import { type CallError, callContext, use } from 'lyre/services'
import { type ScenarioTools, scenario } from 'lyre/sim'
import type { Hardware } from './hardware.ts'
import { rules, withdrawn } from './rules.ts'
import { pumpService, type Reading } from './shared.ts'

const main = new URL('./main.ts', import.meta.url)
/** Each machine runs main.ts with its name as the argument. */
const args = ({ name }: { name: string }) => [name]

export default scenario(
  (tools) => {
    for (const right of withdrawn) tools.disallow('everyone', right, '*')
    for (const [role, right, ...names] of rules)
      for (const name of names) tools.allow(role, right, name)
    tools.program('controller', main, { args, roles: ['controller', 'voter'], count: 2 })
    tools.program('voter', main, { args, roles: ['voter'] })
    const node = { networkKey: tools.networkKey, state: 'state' } // for the programs that only the test has
    testWatering(tools, node)
    testLog(tools, node)
    tools.always('no rule is missing', () =>
      tools.problems().every(({ code }) => code !== 'forbidden'),
    )
  },
  { faults: 'everyday,full', stormMs: 90_000, time: 'random' },
)

function testWatering(
  { program, always, eventually, sometimes, now }: ScenarioTools,
  node: LyreOptions,
) {
  // The truth, which no crash touches. The soil is always dry, and all probes fail for 25 s of each minute.
  const truth = { isOn: false, switchedAt: 0, readAt: 0, callers: new Set<string>() }
  const hardware: Hardware = {
    async readMoisture() {
      if (now() % 60_000 > 35_000) throw new Error('the probe does not answer')
      truth.readAt = now()
      return 20
    },
    switchPump(isOn) {
      if (isOn !== truth.isOn) Object.assign(truth, { isOn, switchedAt: now() })
      if (isOn) truth.callers.add(callContext().peer.name)
    },
  }
  const modules = { './hardware.ts': { connectHardware: () => hardware } }
  program('sensor', main, { args, modules, roles: ['sensor'], count: 2 })
  program('pump', main, {
    args,
    modules: {
      './hardware.ts': ({ signal }) => {
        signal.onabort = () => hardware.switchPump(false)
        return { connectHardware: () => hardware }
      },
    },
    roles: ['pump', 'voter'],
    spare: ['pause'], // only hardware can stop the pump of a frozen process
  })
  const blindMs = () => now() - Math.max(truth.readAt, truth.switchedAt)
  always('the pump stops without fresh readings', () => !truth.isOn || blindMs() < 18_000)
  eventually('dry soil is watered', () => truth.isOn)

  // Once both controllers have watered, term 1 is over.
  const answers = new Set<unknown>()
  program(
    'deposed',
    ({ lyre }) =>
      lyre.every(5_000, async () => {
        if (truth.callers.size < 2) return
        const call = use(lyre, pumpService).water(1)
        answers.add(await call.catch((error: CallError) => error.code))
      }),
    { node, roles: ['controller', 'voter'], spare: true },
  )
  always('the pump obeys no deposed leader', () => !answers.has(undefined))
  sometimes('the pump refuses a term', () => answers.has('ERR_LYRE_TERM'))
}

function testLog({ program, always, eventually, sometimes }: ScenarioTools, node: LyreOptions) {
  // A second reader, which no fault hits, notes what the sensors have appended.
  const appended = new Set<string>()
  program(
    'witness',
    async ({ lyre, calm }) => {
      const feed = await openFeed<Reading>(lyre, 'readings')
      await feed.read(({ id }) => calm() || appended.add(id))
    },
    { node, spare: true },
  )

  let logged: string[] = []
  const loggers = program('logger', main, { args, roles: ['logger'] })
  setInterval(() => {
    const lines = loggers.copies[0]?.disk.readFile('state/logger/readings/00000001.ndjson', 'utf8')
    logged = lines?.match(/(?<="id":")[^"]+(?=".*\n)/g) ?? []
  }, 2_000)
  always('no reading is logged twice', () => new Set(logged).size === logged.length)
  eventually('each reading is logged', () => [...appended].every((id) => logged.includes(id)))
  sometimes('the logger restarts with a log', () => logged.length > 0 && !loggers.running.length)
}
