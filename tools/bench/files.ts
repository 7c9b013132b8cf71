/**
 * Measures files between machines in network namespaces:
 * `npm run bench -- files [speed] [memory] [whispers] [swarm] [crowd] [download] [small] [change]`.
 * `swarm` needs 10 GiB in the temporary folder. Prints medians of three rounds, or of LYRE_ROUNDS.
 */

import { type ChildProcess, execFileSync, spawn } from 'node:child_process'
import { randomBytes, randomInt } from 'node:crypto'
import { once } from 'node:events'
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import type { FilesReport } from './files-node.ts'
import { programPath } from './paths.ts'

const MIB = 2 ** 20
const GIB = 2 ** 30
const RECEIVERS = 8
const CROWD = 6
const CROWD_BYTES = 10_000_000
const SMALL_FILES = 10_000
const WATCHED_FILES = 20_000
const WATCH_MS = 30_000
const MEASURES = { speed, memory, whispers, swarm, crowd, download, small, change }
const NODE = programPath('files-node')

const { LYRE_NETWORK_IS_PRIVATE, LYRE_ROUNDS = '3', LYRE_MIB = '1024' } = process.env
if (LYRE_NETWORK_IS_PRIVATE !== 'yes') throw new Error('run this by npm run bench -- files')
const chosen = process.argv.slice(2)
const unknown = chosen.find((name) => !Object.hasOwn(MEASURES, name))
if (unknown !== undefined) {
  console.error(`there is no case ${unknown}; there are ${Object.keys(MEASURES).join(', ')}`)
  process.exit(2)
}
const folder = mkdtempSync(join(tmpdir(), 'lyre-'))
process.once('exit', () => rmSync(folder, { recursive: true, force: true }))
setTimeout(() => process.exit(1), 2_400_000).unref()

const shell = (line: string) => execFileSync('sh', ['-ec', line], { cwd: folder, encoding: 'utf8' })
const on = (machine: number) => `nsenter --net=/run/netns/m${machine}`
const limit = (rate: string) => shell(`${on(0)} tc qdisc replace dev eth0 root ${rate}`)

function quantile(values: readonly number[], part = 0.5): number {
  return values.toSorted((one, other) => one - other)[Math.floor(values.length * part)] as number
}

/** Creates a file of random bytes, unless it exists. */
function createFile(name: string, bytes: number): void {
  shell(`[ -e ${name} ] || { head -c ${bytes} /dev/urandom >${name}; sync ${name}; }`)
}

/**
 * Creates a folder like node_modules, unless it exists: files of up to 8 KiB, 20 in each folder.
 */
function createTree(name: string, count: number): void {
  if (mkdirSync(join(folder, name), { recursive: true }) === undefined) return
  for (let file = 0; file < count; file++) {
    const parent = join(folder, name, `${Math.floor(file / 400)}`, `${Math.floor(file / 20)}`)
    mkdirSync(parent, { recursive: true })
    writeFileSync(join(parent, `${file}.js`), randomBytes(1 + ((file * 4_099) % 8_192)))
  }
}

/** What a machine has sent, with the headers of TCP. */
function sentBy(machine: number): number {
  return JSON.parse(shell(`${on(machine)} ip -j -s link show eth0`))[0].stats64.tx.bytes
}

function start(machine: number, ...args: string[]): ChildProcess {
  const command = [`--net=/run/netns/m${machine}`, process.execPath, NODE, ...args]
  return spawn('nsenter', command, { cwd: folder, stdio: ['ignore', 'inherit', 'inherit', 'ipc'] })
}

function until(node: ChildProcess, event: FilesReport['event'], bytes = 0): Promise<FilesReport> {
  if (event === 'asked') node.send('report')
  return new Promise((resolve) => {
    node.on('message', (report: FilesReport) => {
      if (report.event === event && report.heldBytes >= bytes) resolve(report)
    })
  })
}

async function kill(node: ChildProcess): Promise<void> {
  node.kill('SIGKILL')
  await once(node, 'exit')
}

/** @param args more arguments of the receiver. */
async function oneToOne(file: string, ...args: string[]): Promise<[FilesReport, FilesReport]> {
  const publisher = start(0, 'share', file)
  await until(publisher, 'ready')
  const receiver = start(1, 'fetch', 'to', ...args)
  const got = await until(receiver, 'done')
  const sent = await until(publisher, 'asked')
  await Promise.all([publisher, receiver].map(kill))
  shell(`diff -rq ${file} to/${file}; rm -r to`)
  return [got, sent]
}

/** Both write the file to the disk, and wait for it. */
async function speed(): Promise<Record<string, number>> {
  createFile('large', GIB)
  limit('tbf rate 1gbit burst 128k latency 10ms')
  const listener = spawn('sh', ['-c', `${on(1)} nc -dnvl 9000 >copy; sync copy`], { cwd: folder })
  await once(listener.stderr, 'data')
  const begunAt = performance.now()
  shell(`${on(0)} nc -N 10.9.0.2 9000 <large`)
  await once(listener, 'exit')
  const ms = performance.now() - begunAt
  shell('rm copy')
  const [got, sent] = await oneToOne('large', 'whispers')
  return {
    'nc, MB/s': GIB / ms / 1e3,
    'Lyre, of nc': ms / got.ms,
    'delay of whispers, median, ms': quantile(got.busyTripsMs) - quantile(got.idleTripsMs),
    'more memory at the publisher, MB': sent.memoryBytes / 1e6,
    'more memory at the receiver, MB': got.memoryBytes / 1e6,
  }
}

/** The memory of `speed` alone. LYRE_MIB chooses a smaller file. */
async function memory(): Promise<Record<string, number>> {
  createFile('memory', Number(LYRE_MIB) * MIB)
  limit('tbf rate 1gbit burst 128k latency 10ms')
  const [got, sent] = await oneToOne('memory')
  return {
    'more memory at the publisher, MB': sent.memoryBytes / 1e6,
    'more memory at the receiver, MB': got.memoryBytes / 1e6,
  }
}

/** On a slow link, the delay of a whisper shows how many parts were in front of it. */
async function whispers(): Promise<Record<string, number>> {
  createFile('small', 32 * MIB)
  limit('tbf rate 20mbit burst 4k latency 2s')
  const [{ idleTripsMs, busyTripsMs, ms }] = await oneToOne('small', 'whispers')
  // A packet of 1,514 bytes has 1,448 of content.
  const partMs = (65_536 * 8 * (1_514 / 1_448)) / 20_000
  const parts = (part: number) => (quantile(busyTripsMs, part) - quantile(idleTripsMs)) / partMs
  return {
    'parts in front, median': parts(0.5),
    'parts in front, 99th percentile': parts(0.99),
    'use of the link': (512 * partMs) / ms,
  }
}

/** Each receiver is killed once at a random moment, and so is the publisher. */
async function swarm(): Promise<Record<string, number>> {
  createFile('large', GIB)
  limit('pfifo')
  const machines = Array.from({ length: RECEIVERS + 1 }, (_, machine) => machine)
  const before = machines.map(sentBy)

  let publisher = start(0, 'share', 'large')
  await until(publisher, 'ready')

  const receive = async (machine: number) => {
    const killed = start(machine, 'fetch', `to${machine}`)
    const had = await until(killed, 'piece', randomInt(GIB))
    await kill(killed)
    if (machine === 1) {
      await kill(publisher)
      publisher = start(0, 'share', 'large')
    }

    const node = start(machine, 'fetch', `to${machine}`)
    const [found, done] = await Promise.all([until(node, 'checked'), until(node, 'done')])
    if (found.heldBytes < had.heldBytes) throw new Error('written pieces were lost')
    return { node, memoryBytes: Math.max(had.memoryBytes, done.memoryBytes) }
  }

  const receivers = await Promise.all(machines.slice(1).map(receive))
  await Promise.all([publisher, ...receivers.map(({ node }) => node)].map(kill))
  shell('for to in to?; do cmp large $to/large; rm -r $to; done')

  const sent = machines.map((machine) => sentBy(machine) - before[machine]!)
  return {
    'the publisher sent, GiB': sent[0]! / GIB,
    'all sent, of 8 GiB': sent.reduce((sum, bytes) => sum + bytes) / RECEIVERS / GIB,
    'most memory more, MB': Math.max(...receivers.map(({ memoryBytes }) => memoryBytes)) / 1e6,
  }
}

/** Sends what all machines send through one queue of 10 Mbit/s, as a WiFi does. */
function shareMedium(isShared: boolean): void {
  shell(isShared ? 'ip link add air up type ifb' : 'ip link del air')
  if (isShared) shell('tc qdisc add dev air root tbf rate 10mbit burst 32k latency 500ms')
  for (let machine = 0; machine <= RECEIVERS; machine++) {
    const port = `dev port${machine}`
    if (!isShared) shell(`tc qdisc del ${port} ingress`)
    else {
      shell(`tc qdisc add ${port} ingress
        tc filter add ${port} ingress u32 match u32 0 0 action mirred egress redirect dev air
        ${on(machine)} ip route replace 10.9.0.0/24 dev eth0 congctl cubic`)
    }
  }
}

/** Six machines fetch a file on a shared medium, and the first one whispers to the publisher. */
async function crowd(beside?: () => ChildProcess[]): Promise<Record<string, number>> {
  createFile('film', CROWD_BYTES)
  limit('pfifo')
  shareMedium(true)
  const others = beside?.() ?? []
  const publisher = start(0, 'share', 'film')
  await until(publisher, 'ready')

  const nodes = Array.from({ length: CROWD }, (_, index) =>
    start(index + 1, 'fetch', `to${index}`, index === 0 ? 'whispers' : ''),
  )
  const reports = await Promise.all(nodes.map((node) => until(node, 'done')))
  await Promise.all([publisher, ...nodes, ...others].map(kill))
  shareMedium(false)
  shell('for to in to?; do cmp film $to/film; rm -r $to; done')
  return {
    'the last fetch, s': Math.max(...reports.map(({ ms }) => ms)) / 1e3,
    'round trip of a whisper, median, ms': quantile(reports[0]!.busyTripsMs),
  }
}

/** The same beside another program's download, which fills the queue. */
function download(): Promise<Record<string, number>> {
  const run = (line: string) => spawn('sh', ['-c', line], { stdio: 'ignore' })
  return crowd(() => [
    run(`exec ${on(CROWD + 1)} nc -dnl 9000 >/dev/null`),
    run(`sleep 1; exec ${on(CROWD + 2)} nc 10.9.0.${CROWD + 2} 9000 </dev/zero`),
  ])
}

/**
 * Both servers are running, and nothing else waits for the disk. Lyre's time begins when the
 * receiver sees the offer.
 */
async function small(): Promise<Record<string, number>> {
  createTree('tree', SMALL_FILES)
  limit('tbf rate 1gbit burst 128k latency 10ms')
  const settings = `use chroot = no\nuid = 0\ngid = 0\nreverse lookup = no\nlog file = /dev/null`
  writeFileSync(join(folder, 'rsyncd.conf'), `${settings}\n[all]\npath = ${folder}\n`)
  const command = `exec ${on(0)} rsync --daemon --no-detach --config=rsyncd.conf`
  const daemon = spawn('sh', ['-c', command], { cwd: folder, stdio: 'ignore' })
  shell(`timeout 10 sh -c 'until ${on(1)} nc -z 10.9.0.1 873; do sleep 0.1; done'; sync`)
  const begunAt = performance.now()
  shell(`${on(1)} rsync -a rsync://10.9.0.1/all/tree copy/; sync`)
  const ms = performance.now() - begunAt
  await kill(daemon)
  const [got] = await oneToOne('tree')
  shell('rm -r copy')
  return {
    'rsync -a and sync, s': ms / 1e3,
    'Lyre, s': got.ms / 1e3,
    'Lyre, of the time of rsync': got.ms / ms,
    'more memory at the receiver, MB': got.memoryBytes / 1e6,
  }
}

/** A publisher with one peer watches files that rest, and then one of them changes. */
async function change(): Promise<Record<string, number>> {
  createTree('watched', WATCHED_FILES)
  limit('pfifo')
  const publisher = start(0, 'share', 'watched')
  await until(publisher, 'ready')
  const peer = start(1, 'look')
  await until(peer, 'changed')
  // The garbage of the first reading is collected meanwhile.
  await sleep(WATCH_MS / 2)
  const before = await until(publisher, 'asked')
  await sleep(WATCH_MS)
  const after = await until(publisher, 'asked')
  const changedAt = performance.now()
  writeFileSync(join(folder, 'watched/0/0/0.js'), randomBytes(100))
  await until(peer, 'changed')
  const ms = performance.now() - changedAt
  await Promise.all([publisher, peer].map(kill))
  return {
    'until a peer sees the new version, s': ms / 1e3,
    'watching, % of a core': (100 * (after.cpuMs - before.cpuMs)) / (after.ms - before.ms),
  }
}

shell('ip link add name switch up type bridge forward_delay 0')
for (let machine = 0; machine <= RECEIVERS; machine++) {
  shell(`ip netns add m${machine}
    ip link add name port${machine} up master switch type veth peer name eth0 netns m${machine}
    ip -n m${machine} addr add 10.9.0.${machine + 1}/24 brd + dev eth0
    ip -n m${machine} link set eth0 up
    ip -n m${machine} link set lo up`)
}
for (const [name, measure] of Object.entries(MEASURES)) {
  if (chosen.length > 0 && !chosen.includes(name)) continue
  const rounds: Record<string, number>[] = []
  for (let round = 0; round < Number(LYRE_ROUNDS); round++) rounds.push(await measure())
  for (const figure of Object.keys(rounds[0]!)) {
    const values = rounds.map((round) => round[figure]!)
    const all = values.map((value) => value.toPrecision(4)).join(', ')
    console.log(`${name}: ${figure}: ${quantile(values).toPrecision(4)} (${all})`)
  }
}
