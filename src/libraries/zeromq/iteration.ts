// Lets `for await` read a socket or its events until it is closed.

const END: IteratorReturnResult<undefined> = { done: true, value: undefined }

export function iterate<Value>(source: {
  readonly closed: boolean
  receive(): Promise<Value>
}): AsyncIterator<Value, undefined> {
  const handleFailure = (error: unknown): IteratorReturnResult<undefined> => {
    if (source.closed && (error as { code?: unknown }).code === 'EAGAIN') return END
    throw error
  }
  return {
    next() {
      if (source.closed) return Promise.resolve(END)
      try {
        return source.receive().then(resultOf, handleFailure)
      } catch (error) {
        return Promise.reject(error)
      }
    },
  }
}

function resultOf<Value>(value: Value): IteratorYieldResult<Value> {
  return { done: false, value }
}
