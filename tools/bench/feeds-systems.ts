/**
 * The systems of `npm run bench -- feeds`, and the commands that start their brokers on loopback.
 */

import { existsSync, writeFileSync } from 'node:fs'
import { userInfo } from 'node:os'
import { join } from 'node:path'
import { findBroker } from './brokers.ts'
import type { CLIENTS, Place } from './feeds-clients.ts'
import { RIVALS } from './paths.ts'

/** A system that keeps entries for a reader. */
export interface System {
  readonly name: string
  readonly client: keyof typeof CLIENTS
  /** Whether an accepted entry survives a power cut. */
  readonly isSynced: boolean
  /**
   * Writes the settings of its broker.
   * @returns the command that starts it.
   */
  readonly broker?: (place: Place) => readonly string[]
}

function brokerOf(file: string, linesOf: (place: Place) => readonly string[]) {
  return (place: Place) => {
    const path = join(place.folder, 'broker.conf')
    writeFileSync(path, `${linesOf(place).join('\n')}\n`)
    return [file, '-c', path]
  }
}

function jetStreams(): (System | string)[] {
  const found = findBroker('nats-server', '-v')
  if (found === undefined) return ['nats-server is not installed']
  const { file, version } = found
  const system = (name: string, isSynced: boolean): System => ({
    name,
    client: 'nats',
    isSynced,
    broker: brokerOf(file, ({ port, folder }) => [
      `listen: "127.0.0.1:${port}"`,
      `jetstream { store_dir: ${JSON.stringify(folder)}`,
      isSynced ? 'sync_interval: always }' : '}',
    ]),
  })
  const canSync = version.localeCompare('2.10', 'en', { numeric: true }) > 0
  return [
    canSync
      ? system(`JetStream ${version}, sync always`, true)
      : `nats-server ${version} has no sync_interval: put 2.10 or later on the PATH`,
    system(`JetStream ${version}`, false),
  ]
}

function mosquitto(): System | string {
  const found = findBroker('mosquitto', '-h')
  if (found === undefined) return 'mosquitto is not installed'
  return {
    name: `mosquitto ${found.version}, QoS 1`,
    client: 'mqtt',
    isSynced: false,
    broker: brokerOf(found.file, ({ port, folder }) => [
      `listener ${port} 127.0.0.1`,
      'allow_anonymous true',
      `user ${userInfo().username}`,
      'set_tcp_nodelay true',
      'persistence true',
      `persistence_location ${folder}/`,
      // By default, it drops what exceeds 1,000 waiting messages, and has 20 in flight.
      'max_queued_messages 0',
      'max_inflight_messages 1000',
    ]),
  }
}

/** Each system that can be measured here, or the reason why it cannot. Lyre is the first. */
export function findSystems(): (System | string)[] {
  const lyre: System = { name: 'Lyre', client: 'lyre', isSynced: true }
  if (existsSync(join(RIVALS, 'node_modules/@nats-io/jetstream'))) {
    return [lyre, ...jetStreams(), mosquitto()]
  }
  return [lyre, 'the brokers need their clients: run `npm ci --prefix tools/bench/rivals`']
}
