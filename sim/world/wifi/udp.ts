// Sends datagrams over WiFi, in IP fragments if they are long.

import type { SentDatagram } from '../network.ts'
import type { Packet, Station } from './shared-channel.ts'
import { airtimeNameOf, isBeacon } from './traffic-classifier.ts'

const IP_HEADER_BYTES = 20
const UDP_HEADER_BYTES = 8
/** What an IP packet of 1,500 bytes can carry. */
const FRAGMENT_BYTES = 1_480

/** How many packets a datagram needs. */
export function fragmentCount({ bytes }: SentDatagram): number {
  return Math.ceil((bytes.length + UDP_HEADER_BYTES) / FRAGMENT_BYTES)
}

/**
 * Sends a datagram from a station.
 * @param done called once: without a reason if the whole datagram has crossed the air, else with
 *   the reason why it is lost.
 */
export function sendDatagram(
  datagram: SentDatagram,
  { from, to }: { readonly from: Station; readonly to: Packet['to'] },
  done: (reason?: 'isolation' | 'queue full') => void,
): void {
  let missingCount = fragmentCount(datagram)
  const fragment: Omit<Packet, 'bytes'> = {
    to,
    node: airtimeNameOf(datagram.sender),
    purpose: isBeacon(datagram.bytes) ? 'beacons' : 'datagrams',
    arrive() {
      if (--missingCount === 0) done(from.channel.isolates(to) ? 'isolation' : undefined)
    },
    drop() {
      if (missingCount > 0) done('queue full')
      missingCount = 0
    },
  }
  for (let left = datagram.bytes.length + UDP_HEADER_BYTES; left > 0; left -= FRAGMENT_BYTES) {
    from.channel.send(from, {
      ...fragment,
      bytes: IP_HEADER_BYTES + Math.min(left, FRAGMENT_BYTES),
    })
  }
}
