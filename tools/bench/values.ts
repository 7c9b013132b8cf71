/**
 * Live values on loopback: how soon a newcomer has those of 100 nodes, and the processor time of a
 * node that receives 10 changes a second from each of 50. The owners share one process, and do not
 * know each other: only the other process is measured. `npm run bench -- values` runs it.
 */

import { fork } from 'node:child_process'
import { once } from 'node:events'
import { setTimeout as sleep } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { createLyre } from 'lyre'
import { ageProcess } from './aging.ts'

const OWNERS = 100
const CHANGING = 50
const CHANGES_PER_S = 10
const MEASURED_S = 10
const LOOPBACK = { interface: '127.0.0.1', beacon: false, lonelyAfterMs: 0, searchMs: 0 }

type Owner = { readonly uuid: string; readonly endpoint: string }

await ageProcess(createLyre)
if (process.argv[2] === 'owners') await own()
else await measure()

/** Runs the owners. The first message of the parent starts the changes. */
async function own(): Promise<void> {
  const owners = Array.from({ length: OWNERS }, () => createLyre(LOOPBACK))
  for (const [index, owner] of owners.entries()) {
    owner.set('temperature', index)
    owner.set('place', { room: `room ${index}`, floor: 1 })
    await owner.start()
  }
  process.send?.(owners.map(({ uuid, endpoint }) => ({ uuid, endpoint })))
  process.once('message', () => {
    let value = 0
    for (const [index, owner] of owners.slice(0, CHANGING).entries()) {
      const change = () => owner.set('temperature', value++)
      setTimeout(() => setInterval(change, 1_000 / CHANGES_PER_S), index)
    }
  })
}

async function measure(): Promise<void> {
  const child = fork(fileURLToPath(import.meta.url), ['owners'])
  try {
    const [owners]: [Owner[]] = (await once(child, 'message')) as [Owner[]]

    const newcomer = createLyre(LOOPBACK)
    let changeCount = 0
    const complete = new Promise<void>((resolve) => {
      newcomer.on('value', () => {
        if (++changeCount === 2 * OWNERS) resolve()
      })
    })

    const startedAt = performance.now()
    const before = process.cpuUsage()
    await newcomer.start()
    for (const owner of owners) newcomer.requirePeer(owner)
    await complete
    const tookMs = Math.round(performance.now() - startedAt)
    const { user, system } = process.cpuUsage(before)
    const cpuMs = Math.round((user + system) / 1_000)
    console.log(`${OWNERS} nodes: all values after ${tookMs} ms, ${cpuMs} ms of processor time`)

    await sleep(2_000)
    console.log(`${OWNERS} nodes without changes: ${await load()} % of a core`)

    child.send('change')
    await sleep(1_000)
    changeCount = 0
    const percent = await load()
    const perSecond = Math.round(changeCount / MEASURED_S)
    console.log(`${perSecond} changes a second from ${CHANGING} nodes: ${percent} % of a core`)

    await newcomer.stop()
  } finally {
    child.kill()
  }
}

/** The share of a core that this process takes, in percent. */
async function load(): Promise<string> {
  const before = process.cpuUsage()
  await sleep(1_000 * MEASURED_S)
  const { user, system } = process.cpuUsage(before)
  return ((user + system) / 10_000 / MEASURED_S).toFixed(1)
}
