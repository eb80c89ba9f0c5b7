import { readPreference, writePreference } from '../data/preferences.js';

/** The user's theme: `light`, `dark`, or empty to follow the system. */
export const theme = (): string => document.documentElement.dataset['theme'] ?? '';

export function initTheme(): void {
  useTheme(readPreference('theme') ?? '');
}

export function chooseTheme(name: string): void {
  writePreference('theme', name);
  useTheme(name);
}

function useTheme(name: string): void {
  document.documentElement.dataset['theme'] = name;
}
