// A session is this node's relation with one peer, and it outlives their TCP connections. Each side
// begins it with a HELLO. While both HELLOs are valid, the application sees the peer. This table
// has all states and transitions, and the diagram in harmony.md is generated from it.
// Spec: harmony.md 3.

/**
 * Which HELLOs are valid. `hello-sent`: ours, and we wait for the peer's. `hello-received`: the
 * peer's, and ours is sent as soon as this node is connected to the peer. `entered`: both.
 */
export type SessionState = 'none' | 'hello-sent' | 'hello-received' | 'entered'

/**
 * An event that changes a session. `lose-ours`, `lose-theirs`: a HELLO is no longer valid, because
 * its connection has ended.
 */
export type SessionEvent = 'send-hello' | 'receive-hello' | 'lose-ours' | 'lose-theirs' | 'end'

/** The next state, and the event for the application. */
export interface SessionChange {
  readonly to: SessionState
  readonly emit?: 'enter' | 'exit'
}

const NONE: SessionChange = { to: 'none' }

/** All state transitions of a session. An event without an entry changes nothing. */
export const SESSION_CHANGES: Readonly<
  Record<SessionState, Partial<Record<SessionEvent, SessionChange>>>
> = {
  none: {
    'send-hello': { to: 'hello-sent' },
    'receive-hello': { to: 'hello-received' },
  },
  'hello-sent': {
    'receive-hello': { to: 'entered', emit: 'enter' },
    'lose-ours': NONE,
    end: NONE,
  },
  'hello-received': {
    'send-hello': { to: 'entered', emit: 'enter' },
    'lose-theirs': NONE,
    end: NONE,
  },
  entered: {
    'lose-ours': { to: 'hello-received', emit: 'exit' },
    'lose-theirs': { to: 'hello-sent', emit: 'exit' },
    end: { to: 'none', emit: 'exit' },
  },
}

/** The result of an event. */
export function changeOf(state: SessionState, event: SessionEvent): SessionChange {
  return SESSION_CHANGES[state][event] ?? { to: state }
}

/** The table as a Mermaid diagram, for harmony.md. */
export function sessionDiagram(): string {
  const lines = ['stateDiagram-v2', '  [*] --> none']
  for (const [from, changes] of Object.entries(SESSION_CHANGES)) {
    for (const [event, { to, emit }] of Object.entries(changes)) {
      // Mermaid allows no hyphen in the name of a state.
      const arrow = `${from.replace('-', '_')} --> ${to.replace('-', '_')}`
      lines.push(`  ${arrow}: ${event}${emit === undefined ? '' : ` / ${emit}`}`)
    }
  }
  return lines.join('\n')
}
