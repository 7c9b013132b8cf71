// Tests the programs under crashes, power cuts, partitions and full disks: npx lyre sim greenhouse.scenario.mjs --seeds 1..200
import { openFeed } from 'lyre/feeds'
import { callContext, use } from 'lyre/services'
import { scenario } from 'lyre/sim'
import { rules, withdrawn } from './rules.mjs'
import { pumpService } from './shared.mjs'

const main = new URL('./main.mjs', import.meta.url)
/** Each machine runs `node main.mjs NAME`. @param {{ name: string }} copy */
const args = ({ name }) => [name]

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
  { faults: 'everyday,full', stormMs: 90_000 },
)

/** @param {import('lyre/sim').ScenarioTools} tools @param {import('lyre').LyreOptions} node */
function testWatering({ program, always, eventually, sometimes, now }, node) {
  // The truth, which no crash touches. The soil is always dry, and all probes fail for 25 s of each minute.
  const truth = { isOn: false, switchedAt: 0, readAt: 0, callers: new Set() }
  const hardware = {
    async readMoisture() {
      if (now() % 60_000 > 35_000) throw new Error('the probe does not answer')
      truth.readAt = now()
      return 20
    },
    /** @param {boolean} isOn */
    switchPump(isOn) {
      if (isOn !== truth.isOn) Object.assign(truth, { isOn, switchedAt: now() })
      if (isOn) truth.callers.add(callContext().peer.name)
    },
  }
  const modules = { './hardware.mjs': { connectHardware: () => hardware } }
  program('sensor', main, { args, modules, roles: ['sensor'], count: 2 })
  program('pump', main, {
    args,
    modules: {
      './hardware.mjs': ({ signal }) => {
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
  const answers = new Set()
  program(
    'deposed',
    ({ lyre }) =>
      lyre.every(5_000, async () => {
        if (truth.callers.size < 2) return
        const call = use(lyre, pumpService).water(1)
        answers.add(await call.catch((error) => error.code))
      }),
    { node, roles: ['controller', 'voter'], spare: true },
  )
  always('the pump obeys no deposed leader', () => !answers.has(undefined))
  sometimes('the pump refuses a term', () => answers.has('ERR_LYRE_TERM'))
}

/** @param {import('lyre/sim').ScenarioTools} tools @param {import('lyre').LyreOptions} node */
function testLog({ program, always, eventually, sometimes }, node) {
  // A second reader, which no fault hits, notes what the sensors have appended.
  const appended = new Set()
  program(
    'witness',
    async ({ lyre, calm }) => {
      const feed = await openFeed(lyre, 'readings')
      await feed.read(({ id }) => calm() || appended.add(id))
    },
    { node, spare: true },
  )

  /** @type {string[]} */
  let logged = []
  const loggers = program('logger', main, { args, roles: ['logger'] })
  setInterval(() => {
    const lines = loggers.copies[0]?.disk.readFile('state/logger/readings/00000001.ndjson', 'utf8')
    logged = lines?.match(/(?<="id":")[^"]+(?=".*\n)/g) ?? []
  }, 2_000)
  always('no reading is logged twice', () => new Set(logged).size === logged.length)
  eventually('each reading is logged', () => [...appended].every((id) => logged.includes(id)))
  sometimes('the logger restarts with a log', () => logged.length > 0 && !loggers.running.length)
}
