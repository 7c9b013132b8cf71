// The host for Node.js. Except for the command `lyre`, only this folder uses node:*.

import { createHmac, randomFillSync } from 'node:crypto'
import { channel, hasSubscribers } from 'node:diagnostics_channel'
import type { CompleteHost } from '../host.ts'
import { interfaces, resolve } from './addresses.ts'
import { allocate } from './allocate.ts'
import { createAsyncStore } from './async-store.ts'
import { loadCiphers } from './ciphers.ts'
import { systemClock } from './clock.ts'
import { systemDatagrams } from './datagrams.ts'
import { systemDisk, systemStorage } from './disk.ts'
import { startHeartbeat } from './heartbeat.ts'
import { systemMulticastDns } from './mdns.ts'
import { watchEnd } from './process-end.ts'
import { systemStreams } from './tcp-streams.ts'

const { LYRE_HEARTBEAT_FOLDER: heartbeatFolder } = process.env

/** The machine on which this process runs. */
export const systemHost: CompleteHost = {
  platform: process.platform,
  clock: systemClock,
  datagrams: systemDatagrams,
  streams: systemStreams,
  multicastDns: systemMulticastDns,
  disk: systemDisk,
  storage: systemStorage,
  channels: { hasSubscribers, publish: (name, message) => channel(name).publish(message) },
  resolve,
  interfaces,
  allocate,
  random: (count) => randomFillSync(new Uint8Array(count)),
  prove: (key, data) => new Uint8Array(createHmac('sha256', key).update(data).digest()),
  ciphers: loadCiphers,
  createAsyncStore,
  watchEnd,
  ...(heartbeatFolder && { startHeartbeat: startHeartbeat.bind(undefined, heartbeatFolder) }),
  surface(error) {
    // An exiting process has no later turn.
    if (Reflect.get(process, '_exiting') === true) console.error(error)
    systemClock.defer(() => {
      throw error
    })
  },
}
