// Lets the browser download a file from the server, and learns how that has ended.

import { DOWNLOAD_PATH, type DownloadEnd } from '../shared/operations.ts'
import type { TabLine } from '../shared/tab-protocol.ts'
import type { PageState } from './page-state.ts'

/**
 * @param command is answered with a ticket.
 * @returns when the download has begun. A page cannot see its end, so the server reports that.
 * @throws Error if there is nothing to download, or the connection is gone.
 */
export async function beginDownload(
  pageState: PageState,
  command: TabLine,
): Promise<{ readonly ended: Promise<DownloadEnd> }> {
  const ticket = await pageState.requestNow<string>(command)
  // The attribute `download` keeps the browser on this page even if the server refuses.
  Object.assign(document.createElement('a'), { href: DOWNLOAD_PATH + ticket, download: '' }).click()
  return { ended: pageState.requestNow<DownloadEnd>({ downloadEnd: ticket }) }
}
