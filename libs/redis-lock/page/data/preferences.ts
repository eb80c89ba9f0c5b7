/** What a user has chosen, or undefined. */
export function readPreference(name: string): string | undefined {
  try {
    return localStorage.getItem(`nestjs-redis-lock:${name}`) ?? undefined;
  } catch {
    // Some browsers forbid it, for instance in private windows.
    return undefined;
  }
}

/** Remembers a choice, if the browser allows it; an empty one is forgotten. */
export function writePreference(name: string, value: string): void {
  try {
    if (value === '') localStorage.removeItem(`nestjs-redis-lock:${name}`);
    else localStorage.setItem(`nestjs-redis-lock:${name}`, value);
  } catch {
    // The choice then lasts only until the page is closed.
  }
}
