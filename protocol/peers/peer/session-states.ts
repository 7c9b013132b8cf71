// A contact is the session between this node and a peer. Each side greets the other with a HELLO.
// While both greetings are valid, the application sees the peer. This table has all states and
// transitions, and the diagram in harmony.md is generated from it.
// Spec: harmony.md 3.

/**
 * Which greetings are valid. `strange`: none. `greeted`: ours; we wait for the peer's. `heard`: the
 * peer's; ours is sent as soon as this node is connected to the peer. `entered`: both.
 */
export type ContactState = 'strange' | 'greeted' | 'heard' | 'entered'

/**
 * An event that changes a contact. `greet`: this node sent its HELLO. `hello`: the HELLO of the
 * peer arrived. `lose-ours`, `lose-theirs`: a greeting is no longer valid, because its connection
 * ended. `end`: the contact ended.
 */
export type ContactEvent = 'greet' | 'hello' | 'lose-ours' | 'lose-theirs' | 'end'

/** The next state, and the event for the application. */
export interface ContactChange {
  readonly to: ContactState
  readonly emit?: 'enter' | 'exit'
}

const STRANGE: ContactChange = { to: 'strange' }

/** All state transitions of a contact. An event without an entry changes nothing. */
export const CONTACT_CHANGES: Readonly<
  Record<ContactState, Partial<Record<ContactEvent, ContactChange>>>
> = {
  strange: {
    greet: { to: 'greeted' },
    hello: { to: 'heard' },
  },
  greeted: {
    hello: { to: 'entered', emit: 'enter' },
    'lose-ours': STRANGE,
    end: STRANGE,
  },
  heard: {
    greet: { to: 'entered', emit: 'enter' },
    'lose-theirs': STRANGE,
    end: STRANGE,
  },
  entered: {
    'lose-ours': { to: 'heard', emit: 'exit' },
    'lose-theirs': { to: 'greeted', emit: 'exit' },
    end: { to: 'strange', emit: 'exit' },
  },
}

/** The result of an event. */
export function changeOf(state: ContactState, event: ContactEvent): ContactChange {
  return CONTACT_CHANGES[state][event] ?? { to: state }
}

/** The table as a Mermaid diagram, for harmony.md. */
export function contactDiagram(): string {
  const lines = ['stateDiagram-v2', '  [*] --> strange']
  for (const [from, changes] of Object.entries(CONTACT_CHANGES)) {
    for (const [event, { to, emit }] of Object.entries(changes)) {
      lines.push(`  ${from} --> ${to}: ${event}${emit === undefined ? '' : ` / ${emit}`}`)
    }
  }
  return lines.join('\n')
}
