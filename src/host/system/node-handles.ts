// The sockets and timers by which nodes keep their process alive. Only when they stop doing that
// can Node.js tell whether the program has any other work left.

interface Handle {
  ref(): unknown
  unref(): unknown
}

const handles = new Set<Handle>()
let areLoose = false

/** Call removeHandle() when the handle has closed. */
export function addHandle(handle: Handle): void {
  handles.add(handle)
  if (areLoose) handle.unref()
}

export function removeHandle(handle: Handle): void {
  handles.delete(handle)
}

/** Adds a socket until it closes. */
export function addSocket(
  socket: Handle & { once(type: 'close', listener: () => void): unknown },
): void {
  addHandle(socket)
  socket.once('close', () => removeHandle(socket))
}

/**
 * From now on, the handles of nodes do not keep the process alive.
 * @returns a function that ends this.
 */
export function loosenHandles(): () => void {
  areLoose = true
  for (const handle of handles) handle.unref()
  return () => {
    areLoose = false
    for (const handle of handles) handle.ref()
  }
}
