/** `lyre doctor` on loopback: its findings and its exit codes. */

import { createSocket } from 'node:dgram'
import { once } from 'node:events'
import { readdirSync, readFileSync } from 'node:fs'
import { createServer } from 'node:net'
import { join } from 'node:path'
import t, { type Test } from 'tap'
import { REAL_NETWORK } from '../../../../cli/shared/subcommand-runner.ts'
import type { Diagnosis } from '../../../../cli/subcommands/doctor/diagnosis.ts'
import { Simulation } from '../../../../sim/index.ts'
import { callCommand, ended, lyre, network, startPipe } from '../../../support/command.ts'
import { wholeList } from '../../../support/list-patterns.ts'
import { broadcast, freePort } from '../../../support/nodes.ts'
import { PORT_NOT_SHARED } from '../../../support/platform.ts'

const WAIT = ['--wait', '1500ms']
/** Long enough for a busy machine. */
const LONG_WAIT = ['--wait', '5s']

/** Runs doctor with --json, and returns its findings. */
async function examine(t: Test, ...args: readonly string[]) {
  const { code, text, errors } = await lyre(['doctor', ...WAIT, ...args, '--json'])
  t.equal(errors, '')
  const { reply, healthy, findings, facts, diagnostics } = JSON.parse(text)
  t.equal(reply, 'doctor')
  t.equal(code, healthy ? 0 : 1)
  const codes = (findings as Diagnosis[]).map(({ severity, code }) => `${severity} ${code}`)
  return { code, codes, findings: findings as Diagnosis[], facts, diagnostics }
}

// These tests mostly wait, so they run in parallel, each in its own network.
t.jobs = 9
const test = (name: string, run: (t: Test) => Promise<void>) =>
  t.test(name, { buffered: true }, run)

test('a node without neighbours gets a warning, not a problem', async (t) => {
  const node = await network()
  const { code, text, errors } = await lyre(['doctor', ...WAIT, ...node])
  t.equal(code, 0)
  t.equal(errors, '')
  t.match(text, new RegExp(`^Result of 1.5 s with a node on beacon port ${node[3]}:\n\nWARNING`))
  t.match(
    text,
    /WARNING {2}this node receives only its own beacons on lo .*\[only-own-beacons\]\n {9}why: /,
  )
  t.match(text, /\n {9}do: {2}start another node on this machine with beaconPort/)
  t.match(text, /\nok {7}beacons leave by lo \(127\.0\.0\.1\)/)
  t.match(text, /\n\n0 problems, \d+ warnings?, \d+ notes?, \d+ ok$/)
})

test('a subnet that is too large for --scan is a problem, and the rest is examined', async (t) => {
  const simulation = new Simulation({ seed: 1 })
  t.teardown(() => simulation.stop())
  const { code, text } = await lyre(['doctor', '--scan', ...WAIT], { simulation })
  t.equal(code, 1)
  t.match(text, /PROBLEM {2}scan refuses 10\.0\.0\.0\/16 on eth0, .*\[scan-refused\]/)
  t.match(text, '[interface-used]')
})

test('a process that stood still listens afterwards, and blames no firewall', async (t) => {
  const stalled = {
    ...REAL_NETWORK,
    // After a stall, Node.js calls the timers that are due before it reads any socket.
    schedule(_ms: number, callback: () => void) {
      stalled.schedule = REAL_NETWORK.schedule
      queueMicrotask(callback)
      return () => {}
    },
  }
  const { text } = await lyre(['doctor', ...WAIT, ...(await network())], { network: stalled })
  t.match(text, '[only-own-beacons]')
})

test('a node with peers has no problem, and --json has the details', async (t) => {
  const node = await network()
  await startPipe(t, node, 'ada\u001b[2J')
  const { codes, facts, diagnostics, findings } = await examine(t, ...node, ...LONG_WAIT)
  t.ok(codes.includes('ok peers-there') && codes.includes('ok beacons-heard'), codes.join())
  t.notMatch(codes.join(), /problem/)
  t.equal(facts.platform, process.platform)
  t.match(diagnostics.peers, wholeList([{ name: 'ada\u001b[2J' }]))
  t.match(findings.find(({ code }) => code === 'peers-there')?.seen, /^1 peer is here: ada/)
  const { text } = await lyre(['doctor', ...LONG_WAIT, ...node])
  t.match(text, '1 peer is here: ada[2J at', 'no name can move the cursor')
})

test('a neighbour that needs CURVE is a problem', async (t) => {
  const node = await network()
  const beacon = new Uint8Array(54).fill(7)
  beacon.set([0x5a, 0x52, 0x45, 3])
  const sending = setInterval(() => void broadcast(Number(node[3]), beacon), 100)
  t.teardown(() => clearInterval(sending))
  const { code, codes } = await examine(t, ...node)
  t.equal(code, 1)
  t.equal(codes[0], 'problem curve-neighbours')
})

test('a taken beacon port is a problem, and other checks continue', async (t) => {
  const node = await network()
  const port = Number(node[3])
  const holder = createSocket('udp4').bind({ port, address: '0.0.0.0', exclusive: true })
  await once(holder, 'listening')
  t.teardown(() => holder.close())
  const { codes, findings, diagnostics } = await examine(t, ...node)
  t.equal(codes[0], 'problem beacon-port-taken')
  t.match(findings[0]?.seen, new RegExp(`bind (${PORT_NOT_SHARED.source})`))
  t.ok(codes.includes('ok interface-used'))
  t.equal(diagnostics.beacon, null)
  t.notMatch(codes.join(), 'beacons-off')
})

test('taken ports of an inbox or a hub are problems', async (t) => {
  const node = await network()
  // A connection that is not read never sees its end.
  const holder = createServer((socket) => socket.resume().on('error', () => {}))
  await once(holder.listen(0, '0.0.0.0'), 'listening')
  t.teardown(() => holder.close())
  const bound = holder.address()
  const port = typeof bound === 'object' ? String(bound?.port) : ''
  const inbox = await examine(t, ...node, '--mailbox-port', port)
  t.equal(inbox.codes[0], 'problem mailbox-port-taken')
  const hub = await examine(t, ...node, '--gossip-bind', `tcp://*:${port}`)
  t.equal(hub.codes[0], 'problem gossip-port-taken')
  const both = await examine(
    ...([t, ...node, '--mailbox-port', port, '--gossip-bind', `tcp://127.0.0.1:${port}`] as const),
  )
  t.match(
    both.codes.slice(0, 2).sort(),
    wholeList([/problem \w+-port-taken/, /problem \w+-port-taken/]),
  )
  t.not(both.diagnostics, undefined, 'a node without either is looked at')
})

test('the ports of a running service are no problem for itself', async (t) => {
  const node = await network()
  const mailbox = String(await freePort())
  const hub = await freePort()
  const flags = ['--mailbox-port', mailbox, '--gossip-bind', `tcp://127.0.0.1:${hub}`]
  const service = [...node, ...flags, '--state', t.testdir({})]
  await startPipe(t, service, 'service')
  const { codes, findings, diagnostics } = await examine(t, ...service, ...LONG_WAIT)
  t.notMatch(codes.join(), /problem|taken/)
  const seen = findings.filter(({ code }) => code === 'port-in-use').map((each) => each.seen)
  t.match(
    seen.sort(),
    wholeList([/^a gossip hub .*127\.0\.0\.1:/, /^a node on this machine already runs at/]),
  )
  t.match(diagnostics.peers, wholeList([{ name: 'service', state: 'entered' }]))
})

test('doctor exits with 1 for a missing hub, with 2 for wrong usage', async (t) => {
  const node = await network()
  const { codes, findings } = await examine(t, ...node, '--gossip-connect', 'tcp://127.0.0.1:9')
  t.equal(codes[0], 'problem hub-unreachable')
  t.match(findings[0]?.seen, /tcp:\/\/127\.0\.0\.1:9 cannot be reached: /)
  const wrong = await lyre(['doctor', '--interface', 'nix0'])
  t.equal(wrong.code, 2)
  t.match(wrong.errors, /no interface has the name or address nix0; this machine has/)
  const bad = await lyre(['doctor'], { variables: { LYRE_DOCTOR_WAIT: 'long' } })
  t.equal(bad.code, 2)
})

test('doctor can use the state folder of a running node, unchanged', async (t) => {
  const node = await network()
  const state = t.testdir({})
  const { codes } = await examine(t, ...node, '--state', state, '--remember')
  t.notMatch(codes.join(), /problem/)
  t.same(readdirSync(state), [])
  await startPipe(t, [...node, '--state', state], 'ada')
  const contents = () =>
    readdirSync(state, { withFileTypes: true }).map((entry) =>
      entry.isFile() ? readFileSync(join(state, entry.name), 'utf8') : entry.name,
    )
  const before = contents()
  const beside = await examine(t, ...node, '--state', state)
  t.notMatch(beside.codes.join(), /problem/)
  t.same(contents(), before)
})

test('Ctrl-C ends doctor with 130', async (t) => {
  const node = await network()
  const { child: ada } = await startPipe(t, node, 'ada')
  const doctor = callCommand(t, ['doctor', ...node, '--wait', '1h', '--name', 'doc'])
  await ada.next('enter', { name: 'doc' })
  doctor.process.kill('SIGINT')
  t.equal((await ended(doctor)).code, 130)
  t.match(await ada.next('exit', { name: 'doc' }), { cause: 'goodbye' })
})
