/**
 * The network of the machines: a switch with a DHCP server, inside the namespace of
 * `test/network/run`. The test is the laptop.
 */

import { execFileSync } from 'node:child_process'
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Test } from 'tap'
import { startProgram } from '../support/child.ts'

const NUMBERS = [1, 2, 3]

export interface Lan {
  readonly owner: Pick<Test, 'teardown'>
  /** The folder that `build-images` has filled. */
  readonly images: string
  /** The folder for disks and logs. */
  readonly folder: string
  /** A folder with an `ssh` that knows `pi-1.local` to `pi-3.local`, and their key. */
  readonly bin: string
}

/** The place of a machine in the network. */
export function portOf(number: number): { tap: string; mac: string; address: string } {
  return { tap: `tap${number}`, mac: `52:54:00:00:00:0${number}`, address: `10.77.0.1${number}` }
}

/** A namespace has room for one such network at a time. */
export function createLan(owner: Lan['owner'], folder: string): Lan {
  const { LYRE_NETWORK_IS_PRIVATE, LYRE_IMAGES: images } = process.env
  if (LYRE_NETWORK_IS_PRIVATE !== 'yes' || images === undefined) {
    throw new Error('these tests run by a stage of `.ci/run`, apart from the networks here')
  }
  ip('link add lan up type bridge forward_delay 0')
  // Otherwise the bridge would change its address whenever a machine starts or stops.
  ip('link set lan address 52:54:00:00:00:10')
  ip('address add 10.77.0.1/24 brd + dev lan')
  for (const { tap } of NUMBERS.map(portOf)) {
    ip(`tuntap add ${tap} mode tap`)
    ip(`link set ${tap} addrgenmode none master lan up`)
  }
  startProgram(owner, 'dnsmasq', [
    ...['--no-daemon', '--conf-file=/dev/null', '--port=0', '--interface=lan', '--no-ping'],
    ...['--dhcp-range=10.77.0.0,static,infinite', '--dhcp-authoritative', '--leasefile-ro'],
    ...NUMBERS.map(portOf).map(({ mac, address }) => `--dhcp-host=${mac},${address}`),
  ])
  return { owner, images, folder, bin: writeSsh(folder, images) }
}

/** ssh ignores `HOME`, so a script in front of it names the configuration. */
function writeSsh(folder: string, images: string): string {
  const bin = join(folder, 'bin')
  const config = join(folder, 'ssh_config')
  const lines = [
    ...NUMBERS.map((number) => `Host pi-${number}.local\nHostName ${portOf(number).address}`),
    'Host *',
    'User owner',
    `IdentityFile ${images}/id`,
    'IdentitiesOnly yes',
    'StrictHostKeyChecking no',
    'UserKnownHostsFile /dev/null',
    'LogLevel ERROR',
    // The default takes an emulated processor much longer.
    'KexAlgorithms curve25519-sha256',
  ]
  writeFileSync(config, `${lines.join('\n')}\n`)
  mkdirSync(bin)
  const script = `#!/bin/sh\nexec /usr/bin/ssh -F '${config}' "$@"\n`
  writeFileSync(join(bin, 'ssh'), script, { mode: 0o755 })
  return bin
}

function ip(words: string): void {
  execFileSync('ip', words.split(' '))
}
