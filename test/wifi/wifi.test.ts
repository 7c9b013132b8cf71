/** One site lives through these events in turn, so each test needs those before it. */

import { readFileSync } from 'node:fs'
import t from 'tap'
import { AccessPoint, macOf, statusOf } from './access-point.ts'
import { bootMachine, pi1, pi2, pi3, root, stations, WAIT_MS } from './machine.ts'
import { missedShouts, Traffic } from './traffic.ts'

/** *Delivery guarantees* promises that such an outage loses nothing. */
const COVERED_OUTAGE_MS = 20_000
/** It repeats its request until one is answered. */
const PING = 'sudo ping -c 1 -w 20'

await bootMachine()
const traffic = new Traffic()
let accessPoint: AccessPoint
t.beforeEach(() => traffic.beginPeriod())

t.test('programs that start before their stations have joined meet later', async (t) => {
  await traffic.sent(2)
  for (const pi of stations) t.match(await linkOf(pi), /Not connected/, pi.name)

  await startAccessPoint()
  t.match(await statusOf('pi-1'), /key_mgmt=WPA2-PSK.*ip_address=10\.0\.0\.100/s)
  await traffic.isUnbroken(t)
  t.match(await pi1.run('lyre peers --open --count 1 --wait 5s'), { code: 1 }, 'they are sealed')
})

t.test('nothing is lost when stations roam, and when the group key changes', async (t) => {
  const second = new AccessPoint('ap2', 'wpa_group_rekey=10')
  for (const pi of [pi1, pi2]) {
    await second.attract(pi.name, accessPoint)
    t.match(await linkOf(pi), /freq: 2437/, `${pi.name} has roamed`)
    await second.reported(new RegExp(`${macOf(pi.name)} WPA: group key handshake completed`))
  }
  t.match(await pi3.run(`${PING} 10.0.0.5`), { code: 0 }, 'the access points are bridged')
  await traffic.flows(t)

  for (const { name } of [pi1, pi2]) await accessPoint.attract(name, second)
  await second.stop()
  await traffic.isUnbroken(t)
})

t.test('nothing is lost when the access point restarts within 20 s', async (t) => {
  // A busy computer can stretch the outage beyond the promise. A shorter one then follows.
  for (const count of [4, 2, 0]) {
    const beganAt = performance.now()
    await accessPoint.stop()
    await traffic.sent(count)
    await startAccessPoint()
    const outageMs = Math.round(performance.now() - beganAt)
    t.comment(`the last station was back after ${outageMs} ms`)
    if (outageMs <= COVERED_OUTAGE_MS) break

    await traffic.flows(t)
    if (count > 0) traffic.beginPeriod()
  }
  await traffic.isUnbroken(t)
})

t.test('after a longer outage, all meet again, and know what was lost', async (t) => {
  await accessPoint.stop()
  for (const { sender, receiver } of traffic.pairs) {
    await sender.until('an exit', () => sender.recent('exit', receiver.name).length > 0)
  }
  for (const pi of stations) t.match(await linkOf(pi), /Not connected/, pi.name)
  for (const { name, child } of traffic.programs) child.type(`${name} was alone`)
  await traffic.sent(2)

  await startAccessPoint()
  await traffic.flows(t)
  for (const { sender, receiver } of traffic.pairs) {
    const note = receiver.recent('note', sender.name).at(-1)
    t.equal(note?.value, `${sender.name} was alone`, 'a value from the outage has arrived')

    const missedCount = missedShouts(t, sender, receiver).length
    const exits = sender.recent('exit', receiver.name)
    t.strictSame(
      exits.map(({ cause }) => cause),
      ['expired'],
    )
    const [{ lost }] = exits
    t.ok(missedCount > 0 && lost >= missedCount, `${missedCount} are missing, ${lost} reported`)
  }
})

t.test('nothing is lost when a station comes back with another address', async (t) => {
  await root.output('radios lease 10.0.0.101')
  await pi1.output('sudo nmcli connection down "My home" && sudo nmcli connection up "My home"')
  t.match(await statusOf('pi-1'), /ip_address=10\.0\.0\.101/)
  await traffic.isUnbroken(t)
})

t.test('power saving causes no exit, and the commands of doctor turn it off', async (t) => {
  const powerSaving = (pi = pi1) => pi.output('/sbin/iw dev wlan0 get power_save')
  const reconnect = 'sudo nmcli connection up "My home"'
  await pi1.output(`sudo nmcli connection modify "My home" wifi.powersave 3 && ${reconnect}`)
  for (const pi of [pi2, pi3]) await pi.output('sudo iw dev wlan0 set power_save on')
  for (const pi of stations) t.match(await powerSaving(pi), /: on/, pi.name)
  // This lasts longer than `expiredTimeoutMs`.
  await traffic.sent(18)
  await traffic.isUnbroken(t)

  const { remedy } = (await findingsOf(pi1)).find(({ code }) => code === 'wifi-power-save') ?? {}
  const [, now = '', forGood = ''] = /^run (.*?); .*?: (.*)/.exec(remedy ?? '') ?? []
  t.match(await pi1.run(now), { code: 0 }, now)
  t.match(await powerSaving(), /: off/)
  t.match(await pi1.run(forGood), { code: 0, stderr: /^$/ }, forGood)
  await pi1.output(reconnect)
  t.match(await powerSaving(), /: off/, 'it stays off when the station joins again')
})

t.test('doctor names isolation when the access point isolates its clients', async (t) => {
  await accessPoint.stop()
  await startAccessPoint('ap_isolate=1')
  t.match(await pi1.run(`${PING} 10.0.0.1`), { code: 0 }, 'the router answers')
  t.match(await pi1.run(`${PING} 10.0.0.5`), { code: 1 }, 'another station does not')

  for (const pi of [pi1, pi3]) {
    const causes = (await findingsOf(pi)).map(({ why, remedy }) => `${why} ${remedy}`)
    t.match(causes.join('\n'), /isolat/, pi.name)
  }
  await traffic.stop(t)
})

t.test('the commands of the guide connect nodes when broadcasts are dropped', async (t) => {
  t.teardown(() => accessPoint.stop())
  await root.output('radios drop_broadcasts')
  t.match(await pi1.run(`${PING} 10.0.0.5`), { code: 0 }, 'stations reach each other')
  const guide = readFileSync(new URL('../../docs/guide/networks.md', import.meta.url), 'utf8')

  for (const way of ['Seed addresses', 'Gossip']) {
    const section = guide.slice(guide.indexOf(`### ${way}`))
    const [first = '', second = ''] = section.match(/^lyre chat .*/gm) ?? []
    const hub = pi2.start(t, first)
    await hub.heard.next('its start', ({ text }) => text.includes('you are'), WAIT_MS)
    t.match(await pi1.run('lyre peers --count 1 --wait 5s'), { code: 1 }, 'beacons find no node')

    const speaker = pi1.start(t, second)
    const third = pi3.start(t, second)

    // Only gossip introduces the other two to each other.
    const listeners = way === 'Gossip' ? { 'pi-2': hub, 'pi-3': third } : { 'pi-2': hub }
    for (const [name, listener] of Object.entries(listeners)) {
      const hasMet = () => speaker.heard.items.some(({ text }) => text.includes(`owner@${name}`))
      await speaker.heard.until(name, hasMet, WAIT_MS)
      speaker.type(`hello ${name}`)
      await listener.heard.next('hello', ({ text }) => text.includes(`hello ${name}`), WAIT_MS)
      t.pass(`${way}: ${name} hears pi-1`)
    }

    for (const chat of [hub, speaker, third]) chat.end()
    await Promise.all([hub.exited, speaker.exited, third.exited])
  }
  t.match(await root.output('ip netns exec router nft list ruleset'), /counter packets [1-9]/)
})

async function startAccessPoint(...settings: string[]): Promise<void> {
  accessPoint = new AccessPoint('ap1', ...settings)
  await accessPoint.joinedByAll()
}

function linkOf(pi: typeof pi1): Promise<string> {
  return pi.output('/sbin/iw dev wlan0 link')
}

async function findingsOf(
  pi: typeof pi1,
): Promise<{ code: string; why: string; remedy: string }[]> {
  const { stdout } = await pi.run('lyre doctor --json')
  return JSON.parse(stdout).findings
}
