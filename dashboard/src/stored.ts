import { type Signal, signal } from "@preact/signals";

/** A signal that outlasts a reload. It still works where the browser refuses storage. */
export function stored<T extends string>(name: string, initial: T, where: "localStorage" | "sessionStorage" = "localStorage"): Signal<T> {
  const [value, key] = [signal(initial), `quorate.${name}`];
  try {
    value.value = (window[where].getItem(key) as T | null) ?? initial;
    value.subscribe((next) => (next === initial ? window[where].removeItem(key) : window[where].setItem(key, next)));
  } catch {
    // The value then lasts as long as the page.
  }
  return value;
}
