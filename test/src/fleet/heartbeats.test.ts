/** The heartbeat of a node, as the updater reads it. */

import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs'
import os from 'node:os'
import t from 'tap'
import { Simulation } from '../../../sim/index.ts'
import { recordFirstCommand } from '../../../src/fleet/systemd/first-command.ts'
import { readHeartbeats } from '../../../src/fleet/systemd/heartbeats.ts'
import { Machine } from '../../../src/fleet/systemd/machine.ts'
import { startHeartbeat } from '../../../src/host/system/heartbeat.ts'
import { Lyre } from '../../../src/node/lyre.ts'
import { newFolder } from '../../support/folders.ts'
import { NEEDS_PROC } from '../../support/platform.ts'

t.test('a node has a heartbeat while it waits for its interface', NEEDS_PROC, async (t) => {
  const root = newFolder(t)
  const folder = `${root}/run/lyre-app@pump`
  mkdirSync(folder, { recursive: true })
  symlinkSync('/proc', `${root}/proc`)
  writeFileSync(`${folder}/foreign.heartbeat`, 'null')
  const read = () => readHeartbeats(new Machine({ root } as never), 'app@pump.service')

  const simulation = new Simulation({ seed: 1 })
  const host = { ...simulation.createHost(), startHeartbeat: startHeartbeat.bind(null, folder) }
  const lyre = new Lyre({ name: 'pump', interface: 'wlan9', awaitInterface: true }, host)
  t.same(read(), { nodes: [], hasEndedNode: false })

  lyre.start().catch(() => {})
  await simulation.run(1_000)
  t.equal(lyre.state, 'starting')
  t.match(read(), { nodes: { length: 1, 0: { name: 'pump' } }, hasEndedNode: false })

  await simulation.runUntil(lyre.stop())
  t.same(read(), { nodes: [], hasEndedNode: true })
})

t.test('the time of a program counts from the end of its search', NEEDS_PROC, async (t) => {
  const folder = newFolder(t)
  let beat = () => {}
  const timers = {
    schedule: (_ms, callback) => {
      beat = callback
      return () => {}
    },
  }
  let isSearching = true
  t.teardown(startHeartbeat(folder, 'A', 'pump', timers, () => isSearching))
  const uptime = t.capture(os, 'uptime', () => 1_000 + uptime.calls.length)
  const startedAt = () => {
    beat()
    return JSON.parse(readFileSync(`${folder}/A.heartbeat`, 'utf8')).startedAt
  }

  const duringSearch = startedAt()
  isSearching = false
  const afterSearch = startedAt()
  t.ok(afterSearch > duringSearch)
  t.equal(startedAt(), afterSearch)
})

t.test("the node of a pipe counts from its program's first command", NEEDS_PROC, async (t) => {
  const root = newFolder(t)
  const folder = `${root}/run/lyre-app`
  mkdirSync(folder, { recursive: true })
  symlinkSync('/proc', `${root}/proc`)
  const read = () => readHeartbeats(new Machine({ root } as never), 'app.service')

  const onCommand = recordFirstCommand('A', {
    LYRE_HEARTBEAT_FOLDER: folder,
    LYRE_DEFAULT_NAME: 'pi/scale',
  })
  t.teardown(startHeartbeat(folder, 'A', 'pi/scale'))
  t.same(read(), { nodes: [], hasEndedNode: false, isSilent: true })
  onCommand()
  t.equal(read().nodes.length, 1)
})
