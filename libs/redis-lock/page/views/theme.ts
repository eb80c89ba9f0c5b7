import { readPreference, writePreference } from '../data/preferences.js';

/** The colours that the user has chosen: `light`, `dark`, or nothing for those of the system. */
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
