// The dashboard of `lyre dev`. It keeps its link, and stays up while the programs restart.

import { randomBytes } from 'node:crypto'
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { createLyre, type Lyre, NetworkError } from '../../../src/index.ts'
import type { Project } from '../../../src/project/model.ts'
import { asVisitor } from '../../../src/visitors/visitor-headers.ts'
import { serveWeb, type WebServer } from '../../../web/server/index.ts'
import { DEV_OWNER, dashboardPortOf, devFolderOf, devNetworkOf } from '../../shared/dev-folder.ts'
import { pageOf } from './page-files.ts'

export class Dashboard {
  readonly #port: number | undefined
  readonly #print: (text: string) => void
  #lyre: Lyre | undefined
  #server: WebServer | undefined
  #page: string | undefined
  #machines: readonly string[] = []

  /** @param port the value of --listen. */
  constructor(port: number | undefined, print: (text: string) => void) {
    this.#port = port
    this.#print = print
  }

  /** Starts the server. It starts again for another page, and to forget a machine. */
  async serve(project: Project): Promise<void> {
    const app = pageOf(project)
    const machines = project.machines.map(({ name }) => name)
    const hasAll = this.#machines.every((name) => machines.includes(name))
    this.#machines = machines
    if (this.#server !== undefined && app === this.#page && hasAll) return

    const port = this.#server?.port ?? this.#port ?? dashboardPortOf(project)
    await this.close()

    const lyre = createLyre(asVisitor({ ...devNetworkOf(project), name: DEV_OWNER }, true))
    this.#lyre = lyre
    this.#page = app
    const options = { app, projectName: project.name, token: tokenOf(project) }
    this.#server = await serveWeb(lyre, { ...options, port }).catch((error) => {
      if (!(error instanceof NetworkError) || this.#port !== undefined) throw error
      this.#print(`port ${port} is taken, so the link differs this time: --listen chooses a port`)
      return serveWeb(lyre, { ...options, port: 0 })
    })
    await lyre.start()

    // lyre/vite reads this file.
    writeFileSync(join(devFolderOf(project), 'link'), `${this.#server.url}\n`, { mode: 0o600 })
    this.#print(`the dashboard is at ${this.#server.url}`)
    if (app !== undefined) this.#print(`your page is at ${this.#server.joinUrl}`)
  }

  async close(): Promise<void> {
    await this.#server?.close()
    this.#server = undefined
    await this.#lyre?.stop()
  }
}

function tokenOf(project: Project): string {
  const path = join(devFolderOf(project), 'token')
  const kept = existsSync(path) ? readFileSync(path, 'utf8').trim() : ''
  if (kept !== '') return kept

  const token = randomBytes(16).toString('base64url')
  writeFileSync(path, token, { mode: 0o600 })
  return token
}
