// The warning `state-copied`: a peer has the stable id of this node.

import { NEVER } from '../../../protocol/base/time.ts'
import { ID_HEADER } from '../../../protocol/zre/zre.ts'
import { createWarning } from '../../base/warn.ts'
import type { StateDiagnostics } from '../diagnostics/diagnostics.ts'
import { ofCopiedState } from '../diagnostics/findings/cloned-state.ts'
import { peerName } from '../diagnostics/findings/text-helpers.ts'
import type { NodePart, PeerChange } from '../node-part.ts'
import type { WarningEvent } from '../warnings/warning-event.ts'

/** What the warning needs of the state folder. */
interface StateFolder {
  readonly id: string
  diagnostics(): { readonly identity: StateDiagnostics }
}

interface CloneHandlers {
  readonly rearmTimer: () => void
  readonly warn: (warning: WarningEvent) => void
}

/** Warns of peers that have this node's stable id, once per start. */
export class CloneWarning implements NodePart {
  readonly #state: StateFolder
  readonly #handlers: CloneHandlers
  #hasWarned = false
  /** The names of the clones that the next report() warns of. */
  #clones: string[] = []

  constructor(state: StateFolder, handlers: CloneHandlers) {
    this.#state = state
    this.#handlers = handlers
  }

  prepare(): void {
    this.#hasWarned = false
    this.#clones = []
  }

  handlePeer({ type, peer }: PeerChange): void {
    if (type !== 'enter' || this.#hasWarned || peer.headers[ID_HEADER] !== this.#state.id) return
    this.#clones.push(peerName(peer))
    this.#handlers.rearmTimer()
  }

  pollTimeout(): number {
    return this.#clones.length > 0 ? 0 : NEVER
  }

  report(): void {
    if (this.#clones.length === 0) return
    const cause = ofCopiedState(this.#clones.splice(0), this.#state.diagnostics().identity.folder)
    this.#hasWarned = true
    this.#handlers.warn(createWarning('state-copied', cause.seen, [cause]))
  }
}
