/**
 * The guide's settings for chrony. With `-x`, chronyd never sets the clock of this computer. It
 * only logs the step that it would make.
 */

import { chmodSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import t, { type Test } from 'tap'
import { newFolder } from '../support/folders.ts'
import { eventually } from '../support/heard.ts'
import { type Machine, Network } from './network.ts'

const PAGE = readFileSync('docs/guide/raspberry-pi.md', 'utf8')
const [SOURCE] = /# On the source[^`]*/.exec(PAGE)
const [CLIENT] = /# On each other machine[^`]*/.exec(PAGE)
const HOUR_MS = 3_600_000

async function startChrony(t: Test, machine: Machine, settings: string) {
  const folder = newFolder(t)
  // chronyd refuses a folder for its socket that others can read.
  chmodSync(folder, 0o700)
  const [file, socket, pid] = ['conf', 'sock', 'pid'].map((name) => join(folder, name))
  writeFileSync(file, `${settings}\nbindcmdaddress ${socket}\npidfile ${pid}\n`)
  const daemon = machine.start('chronyd', '-x', '-d', '-u', 'root', '-f', file)
  await eventually('chronyd runs', () => daemon.errors.includes('Disabled control of system clock'))
  const ask = (...words: string[]): string => machine.run('chronyc', '-c', '-h', socket, ...words)
  return { daemon, ask }
}

t.test('a machine follows within a minute when the date of the source is set', async (t) => {
  const network = new Network(t)
  const lan = network.segment('lan')
  const [first, second] = [10, 11].map((host) => {
    const machine = network.machine(`pi-${host}`)
    machine.plug(lan, { name: 'eth0', address: `192.168.1.${host}/24` })
    return machine
  })
  // `manual` allows `settime`, which stands for `date --set`.
  const source = await startChrony(t, first, `${SOURCE}manual`)
  const client = await startChrony(t, second, CLIENT)
  await eventually('it has chosen the source', () => client.ask('sources').startsWith('^,*,'))

  const [, month, day, year, time] = String(new Date(Date.now() + HOUR_MS)).split(' ')
  source.ask('settime', `${month} ${day}, ${year} ${time}`)
  const steps = (): boolean => client.daemon.errors.includes('Could not step system clock')
  await eventually('it steps its clock', steps, 60_000)
  const [, seconds] = /System clock wrong by (\S+) seconds/.exec(client.daemon.errors)
  t.equal(Math.round(Number(seconds) / 60), 60, 'by an hour')
})
