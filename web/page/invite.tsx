// The code that a phone scans to join.

import type { VNode } from 'preact'
import { useRef } from 'preact/hooks'
import type { Invitation } from '../shared/scene.ts'
import { Icon, IconButton } from './parts.tsx'

export function Invite({ invitation }: { readonly invitation: Invitation | null }): VNode {
  const dialog = useRef<HTMLDialogElement>(null)
  return (
    <>
      <button type="button" class="primary invite" onClick={() => dialog.current?.showModal()}>
        <Icon name="phone" />
        <span>Add a phone</span>
      </button>
      <dialog ref={dialog} aria-labelledby="invite-title">
        <div class="title">
          <h2 id="invite-title">
            {invitation ? 'Scan to join' : 'Only this machine can open the page'}
          </h2>
          <IconButton name="close" title="Close" onClick={() => dialog.current?.close()} />
        </div>
        {invitation ? (
          <>
            <Code rows={invitation.code} />
            <p>The phone has to be in the same network. Everybody with this link can take part:</p>
            <code>{invitation.url}</code>
          </>
        ) : (
          <>
            <p>To get a code for phones, start it like this:</p>
            <code>lyre web --lan</code>
            <p>In a program:</p>
            <code>{"serveWeb(lyre, { host: '0.0.0.0' })"}</code>
          </>
        )}
      </dialog>
    </>
  )
}

function Code({ rows }: { readonly rows: readonly string[] }): VNode {
  const runs = rows.flatMap((row, y) =>
    Array.from(row.matchAll(/1+/g), (run) => `M${run.index} ${y + 0.5}h${run[0].length}`),
  )
  return (
    <svg
      class="code"
      role="img"
      aria-label="QR code of the link"
      viewBox={`0 0 ${rows.length} ${rows.length}`}
    >
      <path d={runs.join('')} />
    </svg>
  )
}
