// Tests the machines of lyre.jsonc under crashes, power cuts, partitions and full disks.
import { openFeed } from 'lyre/feeds'
import { type CallError, callContext, use } from 'lyre/services'
import { type ProgramFiles, type ScenarioTools, scenario } from 'lyre/sim'
import type { Hardware, switchPump } from './hardware.ts'
import { pumpService, type Reading } from './shared.ts'

export default scenario(
  (tools) => {
    const hardware = testWatering(tools)
    const mock = { connectHardware: () => hardware, switchPump: hardware.switchPump }
    function mockOfPump({ signal }: { signal: AbortSignal }) {
      signal.onabort = () => hardware.switchPump(false) // the relay drops when the process ends
      return mock
    }
    const greenhouse = tools.project({
      programs: {
        sensor: { modules: { './hardware.js': mock } },
        // Only hardware can stop the pump of a frozen process.
        pump: { modules: { './hardware.js': mockOfPump }, spare: ['pause'] },
      },
      tolerate: ['round-failed'], // the probes fail on purpose
    })
    testLog(tools, greenhouse.program('logger'))
  },
  { faults: 'everyday,full', stormMs: 90_000, time: 'random' },
)

/** @returns the mock of the hardware that its checks watch. */
function testWatering({ program, allow, always, eventually, sometimes, now }: ScenarioTools) {
  // The truth, which no crash touches. The soil is always dry, and all probes fail for 25 s of each
  // minute.
  const truth = { isOn: false, switchedAt: 0, readAt: 0, callers: new Set<string>() }
  const hardware: Hardware & { switchPump: typeof switchPump } = {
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
  const blindMs = () => now() - Math.max(truth.readAt, truth.switchedAt)
  always('the pump stops without fresh readings', () => !truth.isOn || blindMs() < 18_000)
  eventually('dry soil is watered', () => truth.isOn)

  // Once both controllers have watered, term 1 is over.
  const answers = new Set<unknown>()
  allow('deposed', 'call', 'pump.waterAsLeader')
  allow('deposed', 'lead', 'gardener')
  program(
    'deposed',
    ({ lyre }) =>
      lyre.every(5_000, async () => {
        if (truth.callers.size < 2) return
        const call = use(lyre, pumpService).waterAsLeader(1)
        answers.add(await call.catch((error: CallError) => error.code))
      }),
    { roles: ['deposed'], spare: true },
  )
  always('the pump obeys no deposed leader', () => !answers.has(undefined))
  sometimes('the pump refuses a term', () => answers.has('ERR_LYRE_TERM'))
  return hardware
}

function testLog(
  { program, always, eventually, sometimes }: ScenarioTools,
  loggers: ProgramFiles<unknown>,
) {
  // A second reader, which no fault hits, notes what the sensors have appended.
  const appended = new Set<string>()
  program(
    'witness',
    async ({ lyre, calm }) => {
      const feed = await openFeed<Reading>(lyre, 'readings')
      await feed.read(({ id }) => calm() || appended.add(id))
    },
    { node: { state: 'state', want: [] }, roles: [], spare: true },
  )

  let logged: string[] = []
  const file = '/var/lib/greenhouse/logger/readings/00000001.ndjson'
  setInterval(() => {
    const lines = loggers.copies[0]?.disk.readFile(file, 'utf8')
    logged = lines?.match(/(?<="id":")[^"]+(?=".*\n)/g) ?? []
  }, 2_000)
  always('no reading is logged twice', () => new Set(logged).size === logged.length)
  eventually('each reading is logged', () => [...appended].every((id) => logged.includes(id)))
  sometimes('the logger restarts with a log', () => logged.length > 0 && !loggers.running.length)
}
