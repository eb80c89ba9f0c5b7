import { readPreference, writePreference } from '../data/preferences.js';
import { en, type Texts } from './en.js';
import { setLocale } from './format.js';
import { zh } from './zh.js';

export type Language = keyof typeof LANGUAGES;

export const LANGUAGES = { en, zh } satisfies Record<string, Texts>;

export let language: Language = 'en';
/** All texts of the page, in its language. */
export let text: Texts = en;

const isLanguage = (name: string | undefined): name is Language => name !== undefined && name in LANGUAGES;

/** Selects the user's saved language, or else the first of the browser's languages that the page supports. */
export function initLanguage(): void {
  const wanted = [readPreference('language'), ...navigator.languages.map((tag) => tag.split('-')[0])];
  useLanguage(wanted.find(isLanguage) ?? 'en');
}

export function chooseLanguage(name: string): void {
  if (!isLanguage(name)) return;
  writePreference('language', name);
  useLanguage(name);
}

function useLanguage(name: Language): void {
  language = name;
  text = LANGUAGES[name];
  const tag = name === 'zh' ? 'zh-Hans' : 'en';
  setLocale(tag);
  document.documentElement.lang = tag;
}
