import { ReadStream } from 'node:fs';
import { Readable } from 'node:stream';
import { StreamableFile } from '@nestjs/common';

/** Closes a result's file, unless something reads it or waits for it. Other streams may still be fed or shared. */
export function closeUnsent(result: unknown): void {
  const stream = result instanceof StreamableFile ? result.getStream() : result;
  const isUnused = stream instanceof Readable && stream.readableFlowing === null && !stream.listenerCount('finish');
  if (!isUnused) return;
  stream.on('error', () => undefined);
  // Without `autoClose`, the file descriptor belongs to the application.
  if (stream instanceof ReadStream && Reflect.get(stream, 'autoClose')) stream.destroy();
}

/**
 * Keeps the error of a result's file until Nest listens for it. Before Nest 12, a file that fails to open while its
 * result waits for the store would end the process. On Nest 11 with Express, the client may still get a closed
 * connection instead of Nest's 400.
 */
export function keepFileError(result: unknown): void {
  try {
    const stream = result instanceof StreamableFile && result.getStream();
    if (stream instanceof Readable && stream.listenerCount('error') === 0) stream.once('error', tellLateListeners);
  } catch {
    // The result may be a proxy that refuses to be inspected.
  }
}

function tellLateListeners(this: Readable, error: Error): void {
  this.on('newListener', (event, listener: (error: Error) => void) => {
    if (event === 'error') process.nextTick(() => listener.call(this, error));
  });
}
