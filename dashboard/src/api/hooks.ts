// Hooks that keep a component's data current.
import { signal } from "@preact/signals";
import { useEffect, useState } from "preact/hooks";
import { CallError, Code, endpoint, token } from "./connection";

/** Counts the changes that this page has made. Every query runs again after a change. */
export const changeCount = signal(0);

/** A hidden page makes no calls. That saves the member's time, and the browser's six connections to a member. */
export const isVisible = signal(!document.hidden);
document.addEventListener("visibilitychange", () => {
  isVisible.value = !document.hidden;
});

export const sleep = (milliseconds: number) => new Promise((resolve) => setTimeout(resolve, milliseconds));
export const asError = (thrown: unknown) => (thrown instanceof Error ? thrown : new Error(String(thrown)));

export type Query<T> = { data?: T; error?: Error };

/** Runs `load` whenever one of `keys` changes, and again every `refreshMs` unless that is 0. The data of other keys is never returned. */
export function useQuery<T>(load: () => Promise<T>, keys: unknown[], refreshMs = 5000): Query<T> {
  const key = JSON.stringify([token.value, ...keys.map(String)]);
  const [state, setState] = useState<Query<T> & { key?: string }>({});
  useEffect(() => {
    let [isCurrent, timer] = [true, 0];
    const run = async () => {
      const next: Query<T> = await load().then(
        (data) => ({ data }),
        (thrown) => ({ error: asError(thrown) }),
      );
      if (!isCurrent) return;
      const isPassing = next.error instanceof CallError && next.error.code === Code.Unavailable;
      setState((old) => ({ key, data: isPassing && old.key === key ? old.data : undefined, ...next }));
      if (refreshMs > 0 || isPassing) timer = window.setTimeout(run, isPassing ? 1000 : refreshMs);
    };
    if (isVisible.value) void run();
    return () => {
      isCurrent = false;
      clearTimeout(timer);
    };
  }, [key, endpoint.value, changeCount.value, isVisible.value]);
  return state.key === key ? state : {};
}

/** Runs `follow` while the component is shown, and starts it again if its member fails. Returns the error that interrupts it. */
export function useStream(follow: (signal: AbortSignal, onMessage: () => void) => Promise<void>, keys: unknown[]): Error | undefined {
  const [error, setError] = useState<Error>();
  useEffect(() => {
    const controller = new AbortController();
    const run = async () => {
      while (!controller.signal.aborted) {
        const thrown = await follow(controller.signal, () => setError(undefined)).catch(asError);
        if (controller.signal.aborted) return;
        setError(thrown ?? undefined);
        if (thrown && !(thrown instanceof CallError && thrown.code === Code.Unavailable)) return;
        await sleep(1000);
      }
    };
    if (isVisible.value) void run();
    return () => controller.abort();
  }, [...keys, endpoint.value, token.value, isVisible.value]);
  return error;
}
