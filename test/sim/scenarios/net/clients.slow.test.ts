/** The usual clients run unchanged. Their programs and stand-ins are in test/clients/. */

import { existsSync } from 'node:fs'
import t from 'tap'
import { scenario } from '../../../../sim/scenarios/scenario.ts'
import { checkLines } from '../../../../sim/sweeps/result-formatting.ts'
import { ANSWER } from '../../../clients/stand-ins/answer.mjs'
import { totalsOf } from '../../../support/scenarios.ts'

const CLIENTS = new URL('../../../clients/', import.meta.url)
const skip =
  !existsSync(new URL('node_modules', CLIENTS)) && 'run "npm ci --prefix test/clients" first'

const STAND_INS = {
  redis: 'redis',
  ioredis: 'redis',
  pg: 'postgres',
  postgres: 'postgres',
  mysql2: 'mysql',
  ws: 'ws',
  mqtt: 'mqtt',
}

/** The client has to get answers before and after its server is away. */
function scenarioOf(client: string, standIn: string, interrupt: (tools, server) => Promise<void>) {
  const define = ({ program, script, always }) => {
    const [server] = program('server', new URL(`stand-ins/${standIn}.mjs`, CLIENTS)).copies
    const [{ output }] = program('client', new URL(`programs/${client}.mjs`, CLIENTS)).copies
    always('each answer is whole', () => (output.at(-1) ?? ANSWER) === ANSWER)
    script(async (tools) => {
      await tools.runUntil(() => output.length >= 40)
      await interrupt(tools, server)
      const before = output.length
      await tools.runUntil(() => output.length >= before + 20)
    })
  }
  return scenario(define, { faults: 'none', stormMs: 1_000, strict: true, failOnErrors: true })
}

const INTERRUPTIONS = {
  async 'a power cut'({ off, on, sleep }) {
    off('server')
    await sleep(20_000)
    on('server')
  },
  async 'a kill'({ sleep }, server) {
    await sleep(500)
    server.kill('SIGKILL')
  },
}

for (const [client, standIn] of Object.entries(STAND_INS)) {
  for (const [name, interrupt] of Object.entries(INTERRUPTIONS)) {
    t.test(`${client} works again after ${name} of its server`, { skip }, async (t) => {
      const totals = await totalsOf(scenarioOf(client, standIn, interrupt), 2)
      const report = checkLines(totals).join('\n')
      t.equal(totals.ending, 'passed', report)
      t.notMatch(report, /warning|got no request/)
    })
  }
}
