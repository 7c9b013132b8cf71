/** A tab that a test drives by WebDriver, as a person would: by what it shows. */

import type { Test } from 'tap'
import { eventually } from './heard.ts'
import type { OTHER_BROWSERS } from './other-browsers.ts'
import type { Session } from './webdriver.ts'

/** The key Enter, in a text that is typed. */
export const ENTER = '\uE007'
/** How WebKit and Firefox fail a script during which the page has reloaded itself. */
const UNLOADED = /before the unload event|Document was unloaded/

/**
 * Starts a browser.
 * @returns a function that opens a page. Only the latest page can be used.
 */
export async function driveBrowser(
  t: Pick<Test, 'teardown'>,
  { start, type }: (typeof OTHER_BROWSERS)[keyof typeof OTHER_BROWSERS],
): Promise<(url: string) => Promise<DrivenTab>> {
  const session = await start(t)
  // It stays open, because the session would end with its last window.
  const first = await session('GetWindowHandle')
  return async (url) => {
    await session('SwitchToWindow', { handle: first })
    const { handle } = await session('NewWindow', { type })
    await session('SwitchToWindow', { handle })
    await session('Navigate', { url })
    return new DrivenTab(session)
  }
}

export class DrivenTab {
  readonly #session: Session

  constructor(session: Session) {
    this.#session = session
  }

  /** Evaluates an expression in the page, and awaits it. The expression has `args`. */
  evaluate(expression: string, ...args: readonly unknown[]): Promise<unknown> {
    const script = `const args = arguments; return (${expression})`
    return this.#session('ExecuteScript', { script, args })
  }

  /**
   * Waits for a visible element that matches the selector and has the text.
   * @returns its id.
   */
  async find(selector: string, text = ''): Promise<string> {
    const search = `[...document.querySelectorAll(args[0])]
      .find((element) => element.getClientRects().length > 0 && element.textContent.includes(args[1])) ?? null`
    let element: object | null = null
    await eventually(`${selector} shows '${text}'`, async () => {
      element = await this.evaluate(search, selector, text).catch((error) => {
        if (UNLOADED.test(error.message)) return null
        throw error
      })
      return element !== null
    }).catch(async (error) => {
      error.message += `; the page shows: ${await this.evaluate('document.body.innerText')}`
      throw error
    })
    return Object.values(element)[0]
  }

  /** Waits until a canvas has pixels of more than one colour. */
  async drawn(selector: string): Promise<void> {
    await this.find(selector)
    const isDrawn = `[...document.querySelectorAll(args[0])].some((canvas) => {
      const { data } = canvas.getContext('2d').getImageData(0, 0, canvas.width || 1, canvas.height || 1)
      return new Uint32Array(data.buffer).some((pixel, _, pixels) => pixel !== pixels[0])
    })`
    await eventually(`${selector} is drawn`, () => this.evaluate(isDrawn, selector))
  }

  async click(selector: string, text = ''): Promise<void> {
    await this.#session('ElementClick', { id: await this.find(selector, text) })
  }

  async type(selector: string, text: string): Promise<void> {
    await this.#session('ElementSendKeys', { id: await this.find(selector), text })
  }

  async resize(width: number, height: number): Promise<void> {
    await this.#session('SetWindowRect', { width, height })
  }

  async reload(): Promise<void> {
    await this.#session('Refresh')
  }

  async close(): Promise<void> {
    await this.#session('CloseWindow')
  }
}
