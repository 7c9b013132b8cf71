// Applies the list of devices to peers: who they are, and whether they may stay.
// Spec: device.md 4 and 6.

import type { PeerRecord } from '../peer/peer-record.ts'
import type { PeerMachineState } from '../peer-machine-state.ts'
import { forget } from './peer-cleanup.ts'

/** After a valid HELLO, sets the peer's device and verified name, or ends its session. */
export function identifyPeer(state: PeerMachineState, peer: PeerRecord): void {
  const { identify } = state.options
  if (identify === undefined) return
  const identity = identify(peer.claim, peer.givenName)
  if (identity === undefined) {
    state.end(peer, { cause: 'refused', reason: 'the list of devices refuses it' })
  } else if (peer.present && identity.name !== peer.name) {
    // Programs rely on the name staying the same from enter to exit.
    state.end(peer, { cause: 'restart', reason: 'the list of devices gives it another name' })
  } else {
    peer.handleIdentity(identity.name, identity.device)
  }
}

/** Checks all peers again after the list of devices has changed. */
export function reconsider(state: PeerMachineState): void {
  state.refusals.clear()
  for (const peer of [...state.peers.values()]) {
    if (peer.hasValidHello) identifyPeer(state, peer)
    else if (peer.claim !== undefined && state.options.identify?.(peer.claim, '') === undefined) {
      forget(state, peer, 'the list of devices refuses it')
    }
  }
}
