// Applies the list of devices to peers: who they are, and whether they may stay.
// Spec: device.md 4 and 6.

import { forget } from './peer-cleanup.ts'
import type { Core } from './peer-machine-state.ts'
import type { PeerRecord } from './peer-record.ts'

/** After a valid HELLO, sets the peer's device and verified name, or ends its session. */
export function identifyPeer(core: Core, peer: PeerRecord): void {
  const { identify } = core.options
  if (identify === undefined) return
  const identity = identify(peer.claim, peer.givenName)
  if (identity === undefined) {
    core.end(peer, { cause: 'refused', reason: 'the list of devices refuses it' })
  } else if (peer.present && identity.name !== peer.name) {
    // Programs rely on the name staying the same from enter to exit.
    core.end(peer, { cause: 'restart', reason: 'the list of devices gives it another name' })
  } else {
    peer.handleIdentity(identity.name, identity.device)
  }
}

/** Checks all peers again after the list of devices has changed. */
export function reconsider(core: Core): void {
  core.refusals.clear()
  for (const peer of [...core.peers.values()]) {
    if (peer.heard) identifyPeer(core, peer)
    else if (peer.claim !== undefined && core.options.identify?.(peer.claim, '') === undefined) {
      forget(core, peer, 'the list of devices refuses it')
    }
  }
}
