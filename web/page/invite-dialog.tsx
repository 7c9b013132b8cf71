// The dialog with the QR code that a phone scans to join.

import type { VNode } from 'preact'
import { useRef } from 'preact/hooks'
import { ROOT } from '../client/server-url-and-token.ts'
import type { PageFacts } from '../shared/view-model.ts'
import { Icon, IconButton } from './shared-components.tsx'

/**
 * Whether the page was opened on loopback. If not, it came through a proxy, whose URL only the
 * browser knows.
 */
const IS_LOCAL = /^(localhost|127\.[\d.]+|\[::1\])$/.test(ROOT.hostname)

export function Invite({ invitation, isSealed, isDev }: PageFacts): VNode {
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
            {invitation ? 'Scan to join' : 'The server has no link for phones'}
          </h2>
          <IconButton name="close" title="Close" onClick={() => dialog.current?.close()} />
        </div>
        {invitation ? (
          <>
            <Code rows={invitation.code} />
            <p>The phone has to reach this address. Everybody with this link can take part:</p>
            <code>{invitation.url}</code>
          </>
        ) : (
          <Advice isSealed={isSealed} isDev={isDev} />
        )}
      </dialog>
    </>
  )
}

function Advice({ isSealed, isDev }: Pick<PageFacts, 'isSealed' | 'isDev'>): VNode {
  const isClear = isSealed && (IS_LOCAL || ROOT.protocol === 'http:')
  const flags = `${IS_LOCAL ? '--lan' : `--alias ${ROOT}`}${isClear ? ' --in-the-clear' : ''}`
  const options = `${IS_LOCAL ? "host: '0.0.0.0'" : `aliases: ['${ROOT}']`}${isClear ? ', inTheClear: true' : ''}`
  return (
    <>
      <p>
        To get a code for phones,{' '}
        {isDev ? "also run this in the project's folder" : 'start it like this'}:
      </p>
      <code>
        {isDev ? 'npx lyre web --dev' : 'lyre web'} {flags}
      </code>
      {!isDev && <p>In a program:</p>}
      {!isDev && <code>{`serveWeb(lyre, { ${options} })`}</code>}
      {isClear && <p>Without HTTPS, others in the WiFi can read that link.</p>}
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
