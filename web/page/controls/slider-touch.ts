// A browser moves a slider as soon as a finger lands on it, even if the finger goes on to scroll.

/** A finger that has moved this far sideways is dragging. */
const DRAG_PX = 8

type Pointer = Pick<PointerEvent, 'pointerType' | 'clientX' | 'clientY'>

/** Holds back the position of a slider until a touch turns out to be a tap or a drag. */
export class SliderTouch {
  #undecided: { readonly start: Pointer; send?: () => void } | undefined

  start(pointer: Pointer): void {
    this.#undecided = pointer.pointerType === 'mouse' ? undefined : { start: pointer }
  }

  input(send: () => void): void {
    if (this.#undecided === undefined) send()
    else this.#undecided.send = send
  }

  move({ clientX, clientY }: Pointer): void {
    if (this.#undecided === undefined) return
    const { start } = this.#undecided
    const sideways = Math.abs(clientX - start.clientX)
    if (sideways > Math.max(DRAG_PX, Math.abs(clientY - start.clientY))) this.accept()
  }

  accept(): void {
    this.#undecided?.send?.()
    this.#undecided = undefined
  }

  cancel(): void {
    this.#undecided = undefined
  }
}
